// A file of 20 MB goes to 30 participants during a conversation, and one of them has 1 Mbit/s. The two who talk and the
// sender are browsers. The other 28 readers run the page's download in this process, because 30 browsers would starve
// the audio of CPU time.
import { setTimeout as sleep } from "node:timers/promises";
import { download } from "../../../../node/web/page/client/filetransfer.js";
import { fetchFile, reads, sendFile } from "../../lib/chat.mjs";
import { assert } from "../../lib/check.mjs";
import { Deployment, all } from "../../lib/deployment.mjs";
import { installDevices } from "../../page/devices.mjs";

const REGIONS = ["paris", "lyon", "brest"], SIZE = 20e6, SCRIPTED_READERS = 28;
/** Its queue holds 500 ms, as modems' often do. */
const SLOW_PATH = { rtt: 40, rate: 1e6, queue: 62_500 };
/** In ms: how long the audio is measured without a file, and with the control. */
const SAMPLE_TIME = 20_000;
/** What a transfer may add to the concealed audio, in percentage points, and to the jitter buffer, in ms. */
const CONCEALED_LIMIT = 1, BUFFER_LIMIT = 80;

/** Runs in the page. */
async function audioTotals({ session }) {
  const rows = [...(await session.subscriber.pc.getStats()).values()];
  const inbound = rows.filter(({ type, kind }) => type === "inbound-rtp" && kind === "audio");
  const sum = (field) => inbound.reduce((total, row) => total + row[field], 0);
  return ["totalSamplesReceived", "concealedSamples", "packetsReceived", "packetsLost", "jitterBufferDelay",
    "jitterBufferEmittedCount"].map(sum);
}

/** Measures what the two who talk hear of each other during an action. */
async function listen(ctx, title, action) {
  const people = [ctx.slow, ctx.fast], read = () => all(people.map((person) => person.do(5, audioTotals)));
  const before = await read(), start = Date.now();
  await action();
  const seconds = Math.round((Date.now() - start) / 1000);
  return (await read()).map((after, i) => {
    const [samples, concealed, packets, lost, delay, emitted] = after.map((value, j) => value - before[i][j]);
    const heard = { concealed: (100 * concealed) / samples, buffer: (1000 * delay) / emitted };
    ctx.report.figure(`files: ${title}, ${people[i].name} hears`, `${heard.concealed.toFixed(2)}% concealed, `
      + `${lost} of ${packets + lost} packets lost, jitter buffer ${Math.round(heard.buffer)} ms, over ${seconds} s`);
    return heard;
  });
}

const isDisturbed = (ctx, heard) => heard.some(({ concealed, buffer }, i) =>
  concealed > ctx.quiet[i].concealed + CONCEALED_LIMIT || buffer > ctx.quiet[i].buffer + BUFFER_LIMIT);

async function start(ctx) {
  const deployment = await Deployment.start(ctx, {
    regions: REGIONS, clientSites: ["chromium", "home"],
    settings: () => ({ meetings: { enabled: true, chat_file_mb: 25 } }),
    pathOf: (_, to) => (to === "home" ? SLOW_PATH : { rtt: REGIONS.includes(to) ? 10 : 40 }),
  });
  for (const site of Object.values(deployment.network.sites)) await site.useLossBasedTCP();
  const meeting = await deployment.createMeeting();
  const enter = (name, region, more) =>
    deployment.enter({ name, browser: "chromium", client: "page", region, link: meeting.guest, ...more });
  const instance = await deployment.launch("chromium", "slow", "home");
  const slow = await enter("slow", "lyon", { instance, prepare: installDevices });
  const fast = await enter("fast", "brest", { prepare: installDevices }), sender = await enter("sender", "paris");
  for (const person of [slow, fast]) await person.ask(5, "microphone", true);
  Object.assign(ctx, { deployment, meeting, slow, fast, sender });
  await sleep(SAMPLE_TIME / 2); // the jitter buffers settle
  ctx.quiet = await listen(ctx, "without a file", () => sleep(SAMPLE_TIME));
}

/** Joins as a guest without a browser, and returns the part of a FileStore that reads. */
async function scriptedStore({ deployment, meeting }, index) {
  const [, id, link] = meeting.guest.match(/\/m\/([^/]+)\/(\w+)/);
  const base = `${deployment.nodes[REGIONS[index % REGIONS.length]].http}/m/api/meetings/${id}`;
  const post = async (route, body, headers) =>
    (await fetch(base + route, { method: "POST", body: JSON.stringify(body), headers })).json();
  const bearer = ({ pass }) => ({ Authorization: `Bearer ${pass}` });
  const headers = bearer(await post("/join", { name: `Reader ${index}` }, bearer(await post("/open", { link }))));
  return {
    isTransient: (status) => status === 429 || status === 503,
    async read(file, offset, length) {
      const response = await fetch(`${base}/attachments/${file}?offset=${offset}&length=${length}`, { headers });
      if (!response.ok) return Promise.reject(response.status);
      return { bytes: await response.arrayBuffer(), took: Number(response.headers.get("Server-Timing").split("=")[1]) };
    },
  };
}

async function distribute(ctx) {
  const { slow, fast, sender } = ctx, stores = [], start = Date.now(), times = {};
  for (let i = 0; i < SCRIPTED_READERS; i++) stores.push(await scriptedStore(ctx, i));
  async function timed(name, pending) {
    assert((await pending).size === SIZE, `${name} has a part of the file`);
    times[name] = Math.round((Date.now() - start) / 1000);
  }
  const heard = await listen(ctx, "during the 30 downloads", async () => {
    await sendFile(sender.view.page, { name: "plans.pdf", content: "0123456789", repeat: SIZE / 10 });
    await reads(fast.view.page, "plans.pdf", 30);
    times.upload = Math.round((Date.now() - start) / 1000);
    ctx.file = await fast.do(5, () => globalThis.maille.call.state.chat.messages[0].file);
    const { signal } = new AbortController();
    await all([
      ...[slow, fast].map(({ name, view }) => timed(name, fetchFile(view.page, "plans.pdf", 150))),
      ...stores.map((store) => timed("last scripted reader", download(ctx.file, { store, signal, progress() {} }))),
    ]);
  });
  ctx.report.figure("files: seconds from Send", JSON.stringify(times));
  assert(!isDisturbed(ctx, heard), "the downloads disturb the audio");
}

async function uploadSlowly(ctx) {
  const heard = await listen(ctx, "during an upload of 2 MB at 1 Mbit/s", async () => {
    await sendFile(ctx.slow.view.page, { name: "photo.raw", content: "0123456789", repeat: 200_000 });
    await fetchFile(ctx.sender.view.page, "photo.raw", 30);
  });
  assert(!isDisturbed(ctx, heard), "the upload disturbs the audio");
}

/** Runs in the page. */
function readUnpaced(_client, id, until) {
  (async () => {
    while (Date.now() < until) await globalThis.maille.call.files.store.read(id, 0, 600_000).catch(() => {});
  })();
}

async function control(ctx) {
  const heard = await listen(ctx, "during a download without pacing", async () => {
    await ctx.slow.do(5, readUnpaced, ctx.file.id, Date.now() + SAMPLE_TIME);
    await sleep(SAMPLE_TIME);
  });
  assert(isDisturbed(ctx, heard), "this test cannot tell a disturbed conversation");
}

export default {
  name: "files-large",
  cases: [
    { name: "two participants talk, one of them on 1 Mbit/s", vital: true, seconds: 90, run: start },
    { name: "20 MB reach 30 participants, and the audio stays clear", vital: true, seconds: 900, run: distribute },
    { name: "an upload from the slow line leaves it clear too", seconds: 120, run: uploadSlowly },
    { name: "the same download without pacing disturbs it", seconds: 60, run: control },
  ],
};
