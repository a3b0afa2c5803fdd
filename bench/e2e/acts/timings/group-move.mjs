// How long two participants who move together do not hear each other.
import { execFile } from "node:child_process";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { openOffice } from "../../lib/meetingservice.mjs";
import { file } from "../../lib/site.mjs";

export const SENTENCE = file("../../node/sip/prompts/fr/code.opus");
const ROUNDS = 4;
/** In ms, between two moves. */
const SETTLE_TIME = 2500;

/** Returns the flag for a microphone that never pauses, because Opus would then send no packets. */
export async function breathlessMicrophone(out) {
  const wav = path.join(out, "breathless.wav");
  await promisify(execFile)("ffmpeg", ["-y", "-i", SENTENCE, "-af", "atrim=0.9:2", wav]); // Chromium repeats it
  return `--use-file-for-fake-audio-capture=${wav}`;
}

/** Runs in the page. Notes the time between the last audio on one receiver and the first on the next. */
function recordGaps(client, name) {
  client.gaps = [];
  setInterval(() => {
    const { receiver } = client.remote(name, "microphone"), [source] = receiver?.getSynchronizationSources() ?? [];
    const { last } = client;
    if (!source) return;
    if (last && last.receiver !== receiver) client.gaps.push(Math.round(source.timestamp - last.at));
    client.last = { receiver, at: source.timestamp };
  }, 20);
}

/** Turns on the microphones of two pages, and waits until they hear each other. */
export function converse(pair) {
  return all(pair.map(async (person, i) => {
    await person.ask(5, "microphone", true);
    await person.do(5, recordGaps, pair[1 - i].name);
    await until(`${person.name} hears the other`, 10, () => person.do(5, (client) => Boolean(client.last)));
  }));
}

/** Returns the gap of each of the two in ms, after a move. */
export function gapsOf(pair) {
  return all(pair.map(async (person) => {
    await until(`${person.name} hears the other again`, 10, () => person.do(5, (client) => client.gaps.length > 0));
    return person.do(5, (client) => client.gaps.splice(0).at(-1));
  }));
}

async function measure(ctx) {
  const regions = ["paris", "lyon", "brest"];
  const { deployment, meeting, enter } = await openOffice(ctx, {
    regions, clientSites: ["chromium", "firefox"], chromiumFlags: [await breathlessMicrophone(ctx.out)],
    pathOf: (_, to) => ({ rtt: regions.includes(to) ? 10 : 40 }),
  });
  const pair = [await enter("Chromium", { region: "lyon" }), await enter("Firefox", { browser: "firefox" })];
  await converse(pair);
  const [, id, host] = meeting.host.match(/\/m\/([^/]+)\/.*#host=(.+)/);
  const post = (route, body, pass) => fetch(`${deployment.nodes.brest.http}/m/api/meetings/${id}/${route}`,
    { method: "POST", body: JSON.stringify(body), headers: pass ? { Authorization: `Bearer ${pass}` } : {} });
  const { pass } = await (await post("open", { host })).json();
  const members = await all(pair.map((person) => person.do(5, ({ session }) => session.roster.self.identity)));
  const gaps = [];
  for (const route of Array(ROUNDS).fill(["open", "close"]).flat()) {
    await sleep(SETTLE_TIME);
    await post(`groups/${route}`, { groups: [{ name: "A", members }] }, pass);
    gaps.push(await gapsOf(pair));
  }
  pair.forEach(({ name }, i) => {
    const own = gaps.map((both) => both[i]);
    ctx.report.figure(`group move: audio gaps, ${name}`, `${own.join(", ")} ms`);
    ctx.report.measure(`group move: longest audio gap, ${name}`, Math.max(...own), "ms");
  });
}

export default {
  name: "group-move",
  allow: { reconnects: ["Chromium", "Firefox"] },
  cases: [{ name: "two participants on two nodes move to a group and back, at 40 ms RTT", seconds: 60, run: measure }],
};
