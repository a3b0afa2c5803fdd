// Prints the weak-connection table of bench/RESULTS.md: what a viewer in Chromium sees of one camera while its own
// link or the publisher's is congested, lossy or down. Each phase is a new meeting of two participants.
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { setPriority } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { launch } from "../lib/browser.mjs";
import { file, site } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { quality, recovered, stalled } from "./figures.mjs";
import { Link } from "./link.mjs";
import { startServer } from "./server.mjs";

const CAMERA = { width: 960, height: 540, frameRate: 20 };
const RTT_MS = 40;
const SAMPLE_MS = 250;
const START_TIMEOUT_S = 40;
// Time at full resolution before a phase, in which bandwidth estimates and layer bitrates settle.
const SETTLE_S = 4;

// who's link gets the conditions up and down for seconds; then it is clean for at most recoveryS.
const phases = {
  "down-400k": { title: "downlink 400 kbit/s, 16 s", who: "viewer", down: { kbit: 400 }, seconds: 16, recoveryS: 16 },
  "down-5": { title: "downlink 5% loss at 100 ms RTT, 14 s", who: "viewer", rttMs: 100, down: { loss: 0.05 }, seconds: 14 },
  "down-15": { title: "downlink 15% loss at 100 ms RTT, 14 s", who: "viewer", rttMs: 100, down: { loss: 0.15 }, seconds: 14 },
  outage: { title: "outage, 2 s", who: "viewer", up: { loss: 1 }, down: { loss: 1 }, seconds: 2, recoveryS: 10 },
  "up-400k": { title: "uplink 400 kbit/s, 16 s", who: "publisher", up: { kbit: 400 }, seconds: 16 },
  "up-15": { title: "uplink 15% loss, 14 s", who: "publisher", up: { loss: 0.15 }, seconds: 14 },
};

const codecs = {
  vp8: { videoCodec: "vp8", simulcast: true },
  vp9: { videoCodec: "vp9", scalabilityMode: "L3T3_KEY", backupCodec: false },
};

const usage = `usage: run.mjs (--maille BINARY | --livekit BINARY | --url ws://HOST --key KEY --secret SECRET)
  --codecs ${Object.keys(codecs)}
  --phases ${Object.keys(phases)}
  --runs 1       repetitions, each with another loss pattern
  --seed 1       loss pattern of the first run
  --parallel 1   meetings at a time; each takes about half a core
  --out bench/out/weak   receives the server's log, and the frames and getStats series of each meeting`;

function readOptions() {
  const defaults = { codecs: Object.keys(codecs).join(), phases: Object.keys(phases).join(), runs: "1", seed: "1", parallel: "1", out: "bench/out/weak" };
  const names = ["maille", "livekit", "url", "key", "secret", ...Object.keys(defaults)];
  const given = { ...defaults, ...parseArgs({ options: Object.fromEntries(names.map((name) => [name, { type: "string" }])) }).values };
  const o = { ...given, codecs: given.codecs.split(","), phases: given.phases.split(","), out: path.resolve(given.out) };
  for (const name of ["runs", "seed", "parallel"]) {
    if (!/^[1-9]\d*$/.test(given[name])) throw new Error(`--${name} must be a positive integer`);
    o[name] = Number(given[name]);
  }
  const unknown = o.codecs.find((c) => !codecs[c]) ?? o.phases.find((p) => !phases[p]);
  if (unknown !== undefined) throw new Error(`unknown codec or phase "${unknown}"`);
  if (o.url ? !o.key || !o.secret : !o.maille && !o.livekit) throw new Error("name a server by its binary, or by URL, key and secret");
  return o;
}

class Participant {
  frames = [];
  series = [];

  constructor(seed, rttMs) {
    this.link = new Link(seed);
    this.rttMs = rttMs;
    this.impair({});
  }

  impair({ up, down }) {
    this.link.up.conditions = { delayMs: this.rttMs / 2, ...up };
    this.link.down.conditions = { delayMs: this.rttMs / 2, ...down };
  }

  async join({ browser, pages, server }, room, identity, options) {
    this.context = await browser.newContext({ permissions: ["camera", "microphone"] });
    this.page = await this.context.newPage();
    const ports = {};
    await this.page.exposeFunction("relayPort", (address, port) => (ports[`${address} ${port}`] ??= this.link.relay(address, port)));
    await this.page.goto(pages.url);
    await this.call("join", server.url, token(room, identity, {}, server.key), options);
  }

  call(method, ...args) {
    return this.page.evaluate(([method, args]) => globalThis.participant[method](...args), [method, args]);
  }

  async sample() {
    const { frames, ...sample } = JSON.parse(await this.call("sample"));
    this.frames.push(...frames);
    this.series.push(sample);
  }

  async leave() {
    this.impair({});
    await this.call("leave").catch(() => {}); // it may never have joined
    await this.context?.close();
    this.link.close();
  }
}

/** Runs one phase in a new meeting and returns its figures. */
async function meeting(setup, { codec, name, seed }) {
  const phase = phases[name];
  const both = Object.fromEntries(["publisher", "viewer"].map((who) => [who, new Participant(seed, (who === phase.who && phase.rttMs) || RTT_MS)]));
  const { publisher, viewer } = both;
  const { frames } = viewer;
  const watch = async (seconds, done = () => false) => {
    for (const end = Date.now() + 1000 * seconds; Date.now() < end && !done(); ) {
      await sleep(Math.min(SAMPLE_MS, end - Date.now()));
      await Promise.all([publisher.sample(), viewer.sample()]);
    }
  };
  const id = `${codec}-${name}-${seed}`;
  let from, to;
  try {
    const room = `weak-${id}-${Date.now()}`;
    await Promise.all([
      viewer.join(setup, room, "viewer"),
      publisher.join(setup, room, "publisher", { videoCaptureDefaults: { resolution: CAMERA }, publishDefaults: codecs[codec] }),
    ]);
    await publisher.call("publish");
    const full = () => frames.length > SETTLE_S * CAMERA.frameRate && frames.slice(-SETTLE_S * CAMERA.frameRate).every((f) => f.height === CAMERA.height);
    await watch(START_TIMEOUT_S, full);
    if (!full()) throw new Error(`no steady ${CAMERA.height}p on a clean link within ${START_TIMEOUT_S} s; is the machine busy?`);

    const first = viewer.series.at(-1);
    from = Date.now();
    both[phase.who].impair(phase);
    await watch(phase.seconds);
    both[phase.who].impair({});
    const last = viewer.series.at(-1);
    to = Date.now();
    const recovery = () => recovered(frames, to, CAMERA);
    await watch(phase.recoveryS ? phase.recoveryS + 1 : 0, () => recovery() !== null);
    return { stalled: stalled(first, last, frames), ...quality(frames, from, to), recovery: recovery() };
  } finally {
    writeFileSync(path.join(setup.out, `${id}.json`), JSON.stringify({ from, to, frames, publisher: publisher.series, viewer: viewer.series }));
    await Promise.all([publisher.leave(), viewer.leave()]);
  }
}

function row({ codec, name, seed }, { stalled, fps, height, recovery }) {
  const { title, recoveryS } = phases[name];
  const during = name === "outage" ? ["", ""] : [`${stalled.toFixed(1)} s`, `${fps.toFixed(0)} fps, ${height.toFixed(0)}p`];
  const after = !recoveryS ? "" : recovery === null ? `not in ${recoveryS} s` : `${recovery.toFixed(1)} s`;
  return `| ${[codec, title, seed, ...during, after].join(" | ")} |`;
}

async function main(o) {
  mkdirSync(o.out, { recursive: true });
  // Motion and sensor noise, so that the encoder uses its whole bitrate, as with a real camera.
  const clip = path.join(o.out, "camera.y4m");
  const source = `testsrc2=s=${CAMERA.width}x${CAMERA.height}:r=${CAMERA.frameRate},noise=alls=4:allf=t`;
  execFileSync(process.env.FFMPEG || "ffmpeg", ["-v", "error", "-y", "-f", "lavfi", "-i", source, "-t", "4", "-pix_fmt", "yuv420p", clip]);
  const [server, pages, browser] = await Promise.all([
    startServer(o),
    site({ "/": file("weak/index.html"), "/weak.mjs": file("weak/page.mjs") }),
    launch({ more: [`--use-file-for-fake-video-capture=${clip}`, "--allow-loopback-in-peer-connection"] }),
  ]);
  // This process carries the emulated links: when it waits for a core, both sides see a queue.
  if (process.getuid() === 0) setPriority(-15);
  const seeds = Array.from({ length: o.runs }, (_, i) => o.seed + i);
  const queue = o.codecs.flatMap((codec) => o.phases.flatMap((name) => seeds.map((seed) => ({ codec, name, seed }))));
  console.log("| codec | phase | seed | stalls | video meanwhile | full resolution after |\n|---|---|---|---|---|---|");
  const work = async () => {
    for (let job; (job = queue.shift()); ) {
      try {
        console.log(row(job, await meeting({ browser, pages, server, out: o.out }, job)));
      } catch (err) {
        console.error(`${job.codec} ${job.name}: ${err.message}`);
        process.exitCode = 1;
      }
    }
  };
  await Promise.all(Array.from({ length: o.parallel }, work));
  pages.close();
  await Promise.all([browser.close(), server.stop()]);
  rmSync(clip);
}

let options;
try {
  options = readOptions();
} catch (err) {
  console.error(`${err.message}\n${usage}`);
  process.exit(2);
}
await main(options);
