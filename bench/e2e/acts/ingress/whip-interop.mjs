// aiortc and GStreamer publish over WHIP on one node and play over WHEP on another, with each other and with Chromium.
// Their drivers are in ../whip.
import { spawnSync } from "node:child_process";
import { interfaceAddress } from "../../lib/addresses.mjs";
import { assert, Failure, Hopeless, Skip, until, within } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { keyExchanges } from "../../lib/keyexchange.mjs";
import { Person } from "../../lib/people.mjs";
import { start } from "../../lib/program.mjs";
import { file } from "../../lib/site.mjs";
import { token } from "../../lib/token.mjs";

const WIDTH = 320; // as in whip/common.py
const FRAMES = 15;
const TONE_HZ = 700;
const TOLERANCE_HZ = 40;
// A node ends a session after 15 s unless it recognises the client's keepalives.
const LONG_SESSION_S = 18;

const clients = {
  aiortc: { python: file("venv/bin/python"), probe: "import aiortc" },
  // Debian's python3-gi is only available to the system's interpreter.
  gstreamer: { python: "/usr/bin/python3", probe: "import gi; gi.require_version('GstWebRTC', '1.0')" },
};

async function setUp(ctx) {
  for (const [name, { python, probe }] of Object.entries(clients)) {
    if (spawnSync(python, ["-c", probe]).status === 0) continue;
    const text = `${name} is not installed: see bench/README.md`;
    throw process.env.CI ? new Failure(text) : new Skip(text);
  }
  // Neither client gathers loopback candidates.
  const deployment = (ctx.deployment = await Deployment.start(ctx, {
    address: interfaceAddress(),
    regions: ["paris", "lyon"],
    settings: () => ({ drain_s: 1 }),
  }));
  ctx.people.ada = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, { name: "ada", url: deployment.nodes.paris.ws }, { publish: false });
}

/** Starts a driver. Its until method passes the driver's reports to a probe, and stop ends its session. */
function drive(ctx, { client, identity, role, url, flags = [] }) {
  const args = ["-B", file(`whip/${client}_client.py`), role, url, token(ctx.room, identity, {}, ctx.deployment.key), ...flags];
  const child = start(ctx, identity, clients[client].python, args);
  const outcome = () => `${identity} exited with ${child.exitCode ?? child.signalCode}:\n${child.printed.slice(-1500)}`;
  return {
    until: (what, probe) => until(`${identity} ${what}`, 10, () => {
      if (child.exitCode !== null || child.signalCode) throw new Hopeless(outcome());
      return probe((child.printed.match(/^\{.*\}$/gm) ?? []).map((line) => JSON.parse(line)));
    }),
    async stop() {
      child.kill("SIGTERM");
      assert((await within(`${identity} deletes its session`, 10, child.ended)) === 0, outcome());
    },
  };
}

const decodes = ({ frames, width, tone }, before = 0) => frames >= before + FRAMES && width === WIDTH && Math.abs(tone - TONE_HZ) < TOLERANCE_HZ;

/** Resolves to one player per client, once all of them decode the publisher's media. */
function play(ctx, publisher) {
  const url = `${ctx.deployment.nodes.lyon.http}/whep/v1?participant=${publisher}`;
  return Promise.all(Object.keys(clients).map(async (client) => {
    const player = drive(ctx, { client, identity: `${client}-plays-${publisher}`, role: "play", url });
    await player.until("decodes video and audio", (reports) => reports.some((r) => decodes(r)) || reports.slice(-3));
    return player;
  }));
}

async function fromClient(ctx, client, codec) {
  const { ada } = ctx.people;
  const identity = `${client}-${codec}`;
  const url = `${ctx.deployment.nodes.paris.http}/whip/v1`;
  const publisher = drive(ctx, { client, identity, role: "publish", url, flags: ["--codec", codec, "--tone", TONE_HZ] });
  await publisher.until("is decoded by Chromium", async () => {
    const received = await ada.received();
    const video = received[`${identity}/camera`];
    if (video?.codec !== `video/${codec}` || !received[`${identity}/microphone`]) return received;
    const report = { frames: video.frames, width: video.elWidth, tone: await ada.ask(5, "toneOf", identity, "microphone") };
    return decodes(report) || report;
  });
  ctx.report.figure(`key exchange of ${identity}`, (await keyExchanges(ctx))[identity]);
  const players = await play(ctx, identity);
  await Promise.all([publisher, ...players].map((driver) => driver.stop()));
}

async function fromChromium(ctx) {
  const { ada } = ctx.people;
  await ada.ask(15, "paint", [220, 30, 30], WIDTH, 180, { simulcast: false, degradationPreference: "maintain-resolution" });
  await ada.ask(10, "microphone", true);
  await ada.ask(5, "hum", TONE_HZ);
  ctx.players = await play(ctx, "ada");
}

async function stillPlaying(ctx) {
  for (const player of ctx.players) {
    await player.until("still decodes video and audio", (reports) => {
      const late = reports.filter((r) => r.seconds > LONG_SESSION_S);
      return late.some((r) => decodes(r, late[0].frames)) || reports.slice(-3);
    });
    await player.stop();
  }
}

export default [
  { name: "two nodes start, and Chromium joins", seconds: 60, run: setUp, vital: true },
  { name: "Chromium publishes to aiortc and GStreamer", seconds: 60, run: fromChromium, vital: true },
  ...Object.keys(clients).flatMap((client) => ["VP8", "H264"].map((codec) => (
    { name: `${client} publishes ${codec} to Chromium, aiortc and GStreamer`, seconds: 60, run: (ctx) => fromClient(ctx, client, codec) }
  ))),
  { name: "the first players outlast the ICE timeout", seconds: 60, run: stillPlaying },
];
