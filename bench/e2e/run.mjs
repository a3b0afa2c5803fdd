// The runner of every browser test and benchmark. A first argument names a suite in lib/suite.mjs.
// The default is end to end: `maille dev` with three nodes, participants in real Chromium and Firefox
// with livekit-client and components-react as npm delivers them, and what the nodes say
// about the rooms meanwhile.
//
//   node bench/e2e/run.mjs [--maille BINARY] [--out DIRECTORY] [--group NAME] [--only TEXT]... [--keep] [--timings]
//
// --only runs the cases and acts whose name holds TEXT (and what they need), --keep
// leaves everything running at the end until Ctrl-C. --timings runs the acts in
// lib/timings.mjs, and checks their measurements against its limits. Acts marked
// as benchmarks run only then, and some others watch for longer.
// --group runs the acts in acts/NAME, and fails if a case is skipped.
import { access, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { asked, play } from "./lib/act.mjs";
import { launch } from "./lib/browser.mjs";
import { Failure, unwind, within } from "./lib/check.mjs";
import { Deployment } from "./lib/deployment.mjs";
import { actsOf } from "./lib/groups.mjs";
import { standing } from "./lib/standing.mjs";
import { runSuite } from "./lib/suite.mjs";
import { checkTimings } from "./lib/timings.mjs";

const TOTAL_S = 3300;
const LOG_TAIL_LINES = 30;

const options = {
  group: { type: "string" },
  only: { type: "string", multiple: true },
  timings: { type: "boolean", default: false },
  keep: { type: "boolean", default: false },
};

let ctx, opt, report;
/** The process of the shared maille dev, and the steps that end it. */
let dev;
const devUndo = [];
let stopping = false;

async function main() {
  await access(ctx.binary).catch(() => {
    throw new Failure(`${ctx.binary} does not exist: run make build`);
  });
  const all = (await actsOf(opt.group)).filter((act) => asked(opt.only, act) && (opt.timings ? act.group === "timings" : !act.benchmark));
  if (all.length === 0) throw new Failure("no case matches --group and --only");
  if (!(await report.run("Chromium starts", 45, async () => {
    ctx.browser = await launch();
    report.figure("browser", `Chromium ${ctx.browser.version()}`);
  }))) return;
  const shared = all.filter((act) => act.dev);
  if (shared.length > 0) await playOnDev([...shared.filter((act) => !act.stopsNode), ...shared.filter((act) => act.stopsNode)]);
  // These need the ports of maille dev, which has ended.
  for (const act of all.filter((act) => !act.dev)) await play(ctx, act, opt.only, () => {});
  if (opt.timings) for (const act of all) await checkTimings(report, act.name);
}

async function playOnDev(acts) {
  if (!(await report.run("maille dev is ready", 45, async () => {
    const started = Date.now();
    dev = (await Deployment.start({ ...ctx, room: "dev", undo: devUndo }, { dev: ["--loudest", "0"] })).child("paris");
    report.figure("maille dev ready after", `${Date.now() - started} ms`);
  }))) return;
  for (const act of acts) {
    await play(ctx, act, opt.only, () => {
      if (dev.exited) throw new Failure(`maille dev ended in the middle: ${JSON.stringify(dev.exited)}`);
    });
  }
  if (!opt.keep) await ended();
}

async function ended() {
  await report.run("maille dev ends cleanly on SIGTERM", 15, () => unwind(devUndo), () => standing.collect());
}

async function close() {
  if (stopping) return;
  stopping = true;
  await within("Chromium closes", 10, ctx.browser?.close()).catch(() => ctx.browser?.process?.()?.kill("SIGKILL"));
  if (devUndo.length > 0 && !dev?.exited) await ended();
}

async function summary(fatal) {
  const { failed, skipped, unsteady } = report;
  const seconds = Math.round((Date.now() - report.started) / 1000);
  console.log(`\n${report.results.filter((r) => !r.error && !r.skipped).length} ok, ${failed.length} failed, ${unsteady.length} unsteady, ${skipped.length} skipped, ${seconds} s`);
  for (const r of skipped) console.log(`  skipped: ${r.name}: ${r.skipped}`);
  for (const r of unsteady) console.log(`  UNSTEADY, failed on a starved machine and passed in the replay: ${r.name}`);
  if (fatal) console.log(`\n${fatal instanceof Failure ? fatal.message : fatal.stack}`);
  const logFile = path.join(ctx.out, "dev/maille-dev.log");
  const log = (fatal || failed.length) && await readFile(logFile, "utf8").catch(() => "");
  if (log) console.log(`\n--- last lines of maille dev (all: ${logFile})\n${log.trimEnd().split("\n").slice(-LOG_TAIL_LINES).join("\n")}`);
  const { results, figures, numbers } = report;
  return writeFile(path.join(ctx.out, "report.json"), JSON.stringify({ results, figures, numbers }, null, 2));
}

async function run(context, flags) {
  ctx = Object.assign(context, { keep: flags.keep, timings: flags.timings, guests: [], browser: null });
  opt = flags;
  report = ctx.report;
  // The last resort: whatever hangs, nothing is left behind.
  const watchdog = setTimeout(() => {
    console.log(`FAIL: not done within ${TOTAL_S} s`);
    process.exit(1);
  }, TOTAL_S * 1000);
  watchdog.unref();

  let fatal = null;
  try {
    await main();
    if (opt.keep) {
      console.log("kept running; Ctrl-C ends it");
      watchdog.close();
      await new Promise(() => setInterval(() => {}, 1 << 30));
    }
  } catch (err) {
    fatal = err;
  }
  await close();
  await summary(fatal);
  process.exitCode = fatal || report.failed.length || (opt.group && report.skipped.length) ? 1 : 0;
}

await runSuite({ options, run });
