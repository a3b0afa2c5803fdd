// Firefox as the distribution delivers it: another WebRTC, another set of codecs, no
// offer in the URL. One keeps two peer connections; a third person is in Chromium.
import { interfaceAddress } from "../../lib/addresses.mjs";
import { launchFirefox } from "../../lib/browser.mjs";
import { assert, Skip, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { assertHybrid } from "../../lib/keyexchange.mjs";
import { others, pairs, Person } from "../../lib/people.mjs";

async function join(ctx) {
  const deployment = (ctx.deployment = await Deployment.start(ctx, {
    address: interfaceAddress(),
    settings: () => ({ drain_s: 1 }),
  }));
  const { key, nodes } = deployment;
  const firefox = await launchFirefox();
  ctx.undo.push(() => firefox.close());
  ctx.report.figure("second browser", await firefox.version());
  for (const who of [
    { name: "chloe", url: nodes.paris.ws, region: "paris" },
    { name: "fanny", url: nodes.lyon.ws, region: "lyon", browser: firefox },
    { name: "felix", url: nodes.marseille.ws, region: "marseille", browser: firefox, v0: true },
  ]) {
    ctx.people[who.name] = await Person.enter({ ...ctx, key }, ctx.room, who);
  }
  const { fanny, felix } = ctx.people;
  const facts = (p) => `${p.joined.path} offered ${p.joined.offered} peers ${p.joined.peers}`;
  assert(facts(fanny) === "/rtc/v1 offered true peers 1" || facts(fanny) === "/rtc/v1 offered false peers 1", `fanny: ${facts(fanny)}`);
  assert(facts(felix) === "/rtc offered false peers 2", `felix: ${facts(felix)}`);
}

async function media(ctx) {
  for (const p of Object.values(ctx.people)) {
    const names = others(ctx, p).map((o) => o.name).sort();
    await until(`${p.name} knows ${names}`, 8, async () => JSON.stringify(await p.ask(5, "roster")) === JSON.stringify(names));
  }
  for (const [viewer, from] of pairs(ctx)) await flows(viewer, from);
  for (const p of Object.values(ctx.people)) {
    for (const t of await p.ask(5, "transports")) {
      if (t.srtp) assert(/AES_(128|256)_GCM/.test(t.srtp), `${p.name}'s media is encrypted with ${t.srtp}`);
    }
  }
  await assertHybrid(ctx, Object.values(ctx.people));
}

/** Frames and sound that is not silence, counted from now. */
async function flows(viewer, from, seconds = 15) {
  const row = async () => {
    const all = await viewer.received();
    return { video: all[`${from.name}/camera`] ?? {}, audio: all[`${from.name}/microphone`] ?? {} };
  };
  const before = await row();
  await until(`${viewer.name} sees and hears ${from.name}`, seconds, async () => {
    const now = await row();
    const grew = (kind, k, by) => now[kind][k] >= (now[kind][k] < (before[kind][k] ?? 0) ? 0 : (before[kind][k] ?? 0)) + by;
    return (grew("video", "frames", 8) && now.video.elWidth > 0 && grew("audio", "packets", 25) && now.audio.energy > 0) || { sent: await from.ask(5, "sent"), before, now };
  });
}

async function words(ctx) {
  for (const from of Object.values(ctx.people)) {
    await from.ask(8, "publishData", `packet of ${from.name}`, { reliable: true, topic: "fx" });
    await from.ask(8, "sendText", `bonjour, ${from.name}`);
    for (const p of others(ctx, from)) {
      await until(`${p.name} gets the packet and the text of ${from.name}, once`, 8, async () => {
        const got = [...(await p.seen({ type: "data", from: from.name, topic: "fx" })), ...(await p.seen({ type: "text", from: from.name }))];
        return got.length === 2 || got;
      });
    }
  }
}

async function mute(ctx) {
  for (const from of [ctx.people.fanny, ctx.people.felix]) {
    for (const [device, source] of [["microphone", "microphone"], ["camera", "camera"]]) {
      for (const [on, type] of [[false, "muted"], [true, "unmuted"]]) {
        const marks = new Map();
        for (const p of others(ctx, from)) marks.set(p, await p.mark());
        await from.ask(12, device, on);
        for (const p of others(ctx, from)) {
          await until(`${p.name} notes that ${from.name}'s ${source} is ${type}`, 8, async () => (await p.seen({ type, from: from.name, source }, marks.get(p))).length > 0);
        }
      }
    }
    for (const p of others(ctx, from)) await flows(p, from);
  }
}

const red = [220, 30, 30];
const near = (got) => got?.every((v, i) => Math.abs(v - red[i]) < 70);

/** Waits until someone sees the picture of another by one of the codecs. */
async function sees(viewer, from, codecs) {
  await until(`${viewer.name} sees ${from.name} by ${codecs.join(" or ")}`, 20, async () => {
    const row = (await viewer.received())[`${from.name}/camera`];
    const got = await viewer.ask(5, "colour", from.name);
    return (near(got) && codecs.includes(row?.codec)) || { got, row, sent: await from.ask(5, "sent") };
  });
}

/** With a single peer connection, Firefox receives AV1 if its m-line has the dependency descriptor, and otherwise VP8. */
async function av1(ctx) {
  const { chloe, fanny, felix } = ctx.people;
  await chloe.ask(8, "camera", false);
  await chloe.do(8, (c) => c.room.localParticipant.unpublishTrack(c.room.localParticipant.getTrackPublication("camera").track).then(() => {}));
  await chloe.ask(15, "paint", red, 320, 180, { videoCodec: "av1", backupCodecPolicy: 1 });
  try {
    await sees(felix, chloe, ["video/AV1"]);
    await sees(fanny, chloe, ["video/AV1", "video/VP8"]);
    const descriptor = await fanny.do(5, (c) => {
      const sections = c.room.engine.pcManager.publisher.getRemoteDescription().sdp.split("\nm=");
      return sections.find((s) => s.includes(c.publication("chloe", "camera").trackSid)).includes("dependency-descriptor");
    });
    ctx.report.figure("Firefox negotiates the dependency descriptor", String(descriptor));
    await sees(fanny, chloe, [descriptor ? "video/AV1" : "video/VP8"]);
  } finally {
    await chloe.ask(8, "unpaint");
    await chloe.ask(8, "camera", true);
  }
}

/** Firefox sends a backup codec itself, to someone who knows no other. */
async function ownBackup(ctx) {
  const { fanny, chloe } = ctx.people;
  // Its capabilities name H264 even where its offers do not.
  const able = await fanny.do(5, async () => {
    const pc = new RTCPeerConnection();
    pc.addTransceiver("video", { direction: "sendonly" });
    const { sdp } = await pc.createOffer();
    pc.close();
    return [...sdp.matchAll(/^a=rtpmap:\d+ (\w+)\/90000/gm)].map((m) => m[1]);
  });
  if (!able.includes("H264")) {
    throw new Skip(`this Firefox cannot send H264 (it fetches that codec from the Internet; it has ${[...new Set(able)].join(", ")}), and the SDK lets it publish neither VP9 nor AV1, so there is nothing to back up`);
  }
  const { key, nodes } = ctx.deployment;
  const old = await Person.enter({ ...ctx, key }, ctx.room, { name: "old", url: nodes.paris.ws, region: "paris" }, { publish: false, only: "video/VP8" });
  try {
    await fanny.do(8, (c) => c.room.localParticipant.unpublishTrack(c.room.localParticipant.getTrackPublication("camera").track).then(() => {}));
    await fanny.ask(15, "paint", red, 320, 180, { videoCodec: "h264", backupCodec: { codec: "vp8" }, backupCodecPolicy: 1 });
    await sees(chloe, fanny, ["video/H264"]);
    await sees(old, fanny, ["video/VP8"]);
  } finally {
    await fanny.ask(8, "unpaint").catch(() => {});
    await fanny.ask(12, "camera", true);
    await old.ask(8, "leave").catch(() => {});
    await old.close();
  }
}

/** With a single active video m-line, Firefox gives it any RTP that arrives before its answer, and resets its decoder. */
async function lateAnswer(ctx) {
  const { chloe, fanny, felix } = ctx.people;
  const inactive = () => fanny.do(5, (c) => c.room.engine.pcManager.publisher.getRemoteDescription().sdp.split("a=inactive").length - 1);
  const unpublish = () => chloe.do(8, (c) => c.room.localParticipant.unpublishTrack(c.room.localParticipant.getTrackPublication("camera").track).then(() => {}));
  await chloe.ask(15, "paint", red, 320, 180, { source: "screen_share" });
  await until("fanny receives a third video", 10, async () => (await fanny.received())["chloe/screen_share"]?.frames > 0);
  await unpublish();
  await chloe.ask(8, "unpaint");
  await until("two of fanny's m-lines are inactive", 10, async () => (await inactive()) >= 2);
  await flows(fanny, felix);
  await fanny.do(5, (c) => {
    const client = c.room.engine.client;
    const emit = client.emit.bind(client);
    const packets = async () => (await c.publication("felix", "camera").track.getReceiverStats())?.packetsReceived ?? 0;
    c.packetsMeanwhile = new Promise((resolve) => {
      const delay = async (answer) => {
        client.emit = emit;
        const before = await packets();
        await new Promise((done) => setTimeout(done, 1500));
        resolve((await packets()) - before);
        emit("answer", ...answer);
      };
      client.emit = (event, ...args) => (event === "answer" ? delay(args) : emit(event, ...args));
    });
  });
  await chloe.ask(8, "camera", true);
  const packets = await fanny.do(15, (c) => c.packetsMeanwhile);
  assert(packets > 0, `Firefox reset felix's video: its packet count changed by ${packets}`);
  await flows(fanny, chloe);
}

let rounds = 0; // a message is to be told from those of the run before

async function again(ctx) {
  const { chloe, fanny, felix } = ctx.people;
  const round = ++rounds;
  for (const scenario of ["signal-reconnect", "full-reconnect"]) {
    await Promise.all([fanny, felix].map(async (person) => {
      const mark = await person.mark();
      await person.do(5, (c, s) => {
        c.room.simulateScenario(s);
      }, scenario);
      await person.reconnected(mark);
    }));
    for (const person of [fanny, felix]) {
      await flows(person, chloe, 20);
      await flows(chloe, person, 20);
      const text = `${person.name} after ${scenario}, round ${round}`;
      await person.ask(8, "publishData", text, { reliable: true });
      await until(`chloe gets a message of ${text}`, 8, async () => (await chloe.seen({ type: "data", text })).length === 1);
    }
  }
}

export default [
  { name: "two join from it, one from Chromium", seconds: 70, run: join, vital: true },
  { name: "all see and hear each other", seconds: 60, run: media },
  { name: "data and text both ways", seconds: 40, run: words },
  { name: "mute and unmute", seconds: 60, run: mute },
  { name: "resume and reconnection", seconds: 80, run: again, allow: { reconnects: ["fanny", "felix"] } },
  { name: "AV1 from Chromium", seconds: 60, run: av1 },
  { name: "resume behind a new camera", seconds: 80, run: again, allow: { reconnects: ["fanny", "felix"] } },
  { name: "a late answer disturbs no video", seconds: 60, run: lateAnswer },
  { name: "a backup codec of its own", seconds: 70, run: ownBackup, manual: true },
];
