// Prints the weak-connection table of bench/RESULTS.md: what a viewer sees and hears of one publisher while its own link,
// the publisher's, or the link between their nodes is congested, lossy or down. In each run, the phases that use the same
// servers are one continuing meeting. Single runs go to standard error, and their medians to standard output.
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { setPriority } from "node:os";
import path from "node:path";
import { startAudioServer } from "../lib/audioserver.mjs";
import { launch, launchFirefox } from "../lib/browser.mjs";
import { Failure } from "../lib/check.mjs";
import { file } from "../lib/site.mjs";
import { median } from "./figures.mjs";
import { CAMERA, codecs, Meeting, RECOVERY_TIMEOUT_S } from "./meeting.mjs";
import { phases } from "./phases.mjs";
import { startServer } from "./server.mjs";

const usage = `usage: run.mjs weak [--maille BINARY | --livekit BINARY | --url ws://HOST --key KEY --secret SECRET]
  --phases ${Object.keys(phases)}
                 link-* run only against --maille
  --clients sdk,page   livekit-client, and the built-in page, which chooses its codec and runs only against --maille
  --codecs vp8   any of ${Object.keys(codecs)}
  --viewer chromium, --publisher chromium   or firefox, which requires pulseaudio and --parallel 1
  --runs 3       repetitions, each with another loss pattern
  --seed 1       loss pattern of the first run
  --parallel 1   meetings at a time; each takes more than half a core
  --out bench/out/weak   receives the servers' logs, and the frames and getStats series of each meeting`;

const DEFAULTS = { codecs: "vp8", viewer: "chromium", publisher: "chromium", runs: "3", seed: "1", parallel: "1" };
const FLAGS = ["livekit", "url", "key", "secret", "phases", "clients", ...Object.keys(DEFAULTS)];

function readOptions(flags) {
  const given = { ...DEFAULTS, ...flags };
  const available = Object.keys(phases).filter((name) => !phases[name].twoNodes || !(given.url || given.livekit));
  const o = { ...given, codecs: given.codecs.split(","), phases: given.phases?.split(",") ?? available, out: path.resolve(given.out) };
  for (const name of ["runs", "seed", "parallel"]) {
    if (!/^[1-9]\d*$/.test(given[name])) throw new Error(`--${name} must be a positive integer`);
    o[name] = Number(given[name]);
  }
  const clients = given.url || given.livekit ? ["sdk"] : ["sdk", "page"], chosen = given.clients?.split(",") ?? clients;
  if (chosen.some((client) => !clients.includes(client))) throw new Error(`--clients takes ${clients}`);
  o.variants = chosen.flatMap((client) =>
    (client === "page" ? ["auto"] : o.codecs).map((codec) => ({ client, codec })));
  const browsers = o.parallel === 1 ? ["chromium", "firefox"] : ["chromium"]; // Firefox renders only its foreground tab
  const unknown = o.codecs.find((c) => !codecs[c]) ?? o.phases.find((p) => !available.includes(p)) ?? [o.viewer, o.publisher].find((b) => !browsers.includes(b));
  if (unknown !== undefined) throw new Error(`the codec, phase or browser "${unknown}" is not available`);
  if (o.url && !(o.key && o.secret)) throw new Error("--url needs --key and --secret");
  return o;
}

const COLUMNS = ["client", "phase", "stalls", "video", "audio concealed", "added latency: video / audio", "bitrate", "overhead", "full resolution after"];
const line = (cells) => `| ${cells.join(" | ")} |`;

function row({ client, codec }, name, runs) {
  const value = (figure) => median(runs.map((run) => run[figure]));
  const cell = (figure, unit, digits = 0, scale = 1) => (Number.isFinite(value(figure)) ? (scale * value(figure)).toFixed(digits) + unit : "-");
  return line([
    `${client}, ${codec}`,
    `${phases[name].title}, ${phases[name].seconds} s`,
    cell("stalled", " s", 1),
    `${cell("fps", " fps")}, ${cell("height", "p")}`,
    cell("concealed", "%", 1, 100),
    `${cell("videoLatency", "")} / ${cell("audioLatency", " ms")}`,
    cell("kbit", " kbit/s"),
    cell("overhead", "%", 0, 100),
    value("recovery") === Infinity ? `not in ${RECOVERY_TIMEOUT_S} s` : cell("recovery", " s", 1),
  ]);
}

function launchChromium({ out, undo }) {
  const generate = (name, source, ...format) => {
    const clip = path.join(out, name);
    execFileSync(process.env.FFMPEG || "ffmpeg", ["-v", "error", "-y", "-f", "lavfi", "-i", source, "-t", "4", ...format, clip]);
    undo.push(() => rmSync(clip));
    return clip;
  };
  // Motion and sensor noise, so that the encoder uses its whole bitrate, as with a real camera.
  const camera = generate("camera.y4m", `testsrc2=s=${CAMERA.width}x${CAMERA.height}:r=${CAMERA.frameRate},noise=alls=4:allf=t`, "-pix_fmt", "yuv420p");
  const microphone = generate("microphone.wav", "sine=440:r=48000,vibrato=3,tremolo=4");
  return launch({ more: [`--use-file-for-fake-video-capture=${camera}`, `--use-file-for-fake-audio-capture=${microphone}`, "--allow-loopback-in-peer-connection"] });
}

async function setUp(ctx, o) {
  const { undo } = ctx;
  const server = o.phases.some((name) => !phases[name].twoNodes) ? await startServer(o) : undefined;
  undo.push(() => server?.stop());
  const browsers = {};
  let chromium, audioServer;
  for (const who of ["publisher", "viewer"]) {
    browsers[who] = o[who] === "firefox"
      ? await launchFirefox({ env: { ...process.env, ...(audioServer ??= await startAudioServer(ctx)) } })
      : (chromium ??= await launchChromium(ctx));
    undo.push(() => browsers[who].close());
  }
  // This process carries the emulated links: when it waits for a core, both sides see a queue.
  if (process.getuid() === 0) setPriority(-15);
  return { browsers, pageURL: ctx.site.url, server, maille: o.maille, out: o.out };
}

async function measure(o, setup) {
  const seeds = Array.from({ length: o.runs }, (_, i) => o.seed + i);
  const deployments = [...new Set(o.phases.map((name) => phases[name].twoNodes))];
  const queue = deployments.flatMap((twoNodes) => seeds.flatMap((seed) => o.variants.map((variant) => ({ ...variant, twoNodes, seed }))));
  const results = [];
  const work = async () => {
    for (let job; (job = queue.shift()); ) {
      const meeting = new Meeting(setup, job);
      try {
        await meeting.start();
        for (const name of o.phases.filter((name) => phases[name].twoNodes === job.twoNodes)) {
          const figures = await meeting.measure(name);
          results.push({ ...job, name, ...figures });
          console.error(`seed ${job.seed} ${row(job, name, [figures])}`);
        }
      } catch (err) {
        console.error(`${meeting.id}: ${err.message}`);
        process.exitCode = 1;
      } finally {
        await meeting.close();
      }
    }
  };
  await Promise.all(Array.from({ length: o.parallel }, work));
  console.log(`${line(COLUMNS)}\n|${"---|".repeat(COLUMNS.length)}`);
  for (const name of new Set(o.phases)) {
    for (const v of o.variants) console.log(row(v, name, results.filter((r) => r.client === v.client && r.codec === v.codec && r.name === name)));
  }
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: Object.fromEntries(FLAGS.map((name) => [name, { type: "string" }])),
  routes: { "/": file("weak/index.html"), "/weak.mjs": file("weak/page.mjs") },
  async run(ctx, flags) {
    let options;
    try {
      options = readOptions(flags);
    } catch (err) {
      throw new Failure(`${err.message}\n${usage}`);
    }
    await measure(options, await setUp(ctx, options));
  },
};
