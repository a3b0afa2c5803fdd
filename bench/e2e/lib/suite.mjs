// Runs a suite: reads its flags, prepares its directory and its context, clears away, and reports.
//
// Nodes start in deployment.mjs. Outside an acceptance group, these variables name the programs that some cases need:
// - FIREFOX and CHROMIUM: other builds of the browsers. Firefox 140 works, but Puppeteer cannot drive Firefox 125.
// - FFMPEG: ffmpeg 8 or later, for WHIP.
// - SPEECH_ENGINE (see make speech-engine) and SPEECH_SERVER=$(bench/speech/install.sh whisper-tiny), for subtitles.
//
// The browser matrix needs nft and conntrack. No group runs the case "a backup codec of its own", because it needs a
// Firefox that has downloaded its H.264 plugin.
import { mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { parseArgs } from "node:util";
import { Failure, Report, unwind } from "./check.mjs";
import { site } from "./site.mjs";
import { StarvationMonitor } from "./starvation.mjs";

/**
 * The default export of a suite's module. A suite fails if it throws, if a case in ctx.report fails or is skipped, or
 * if it sets process.exitCode.
 * @typedef {object} Suite
 * @property {import("node:util").ParseArgsConfig["options"]} [options] flags besides --maille and --out
 * @property {Record<string, string>} [routes] further files of the test site
 * @property {(ctx: object, options: object, positionals: string[]) => Promise<void>} run
 */

/** The suites besides the acts of run.mjs, which are the default. Each module says what it checks or measures. */
const SUITES = {
  browser: "large/sdk.mjs",
  bursts: "bursts/suite.mjs",
  connect: "weak/connect.mjs",
  fallback: "fallback/suite.mjs",
  frontend: "frontend/suite.mjs",
  install: "install/suite.mjs",
  "install-meeting": "install/meeting.mjs",
  nearest: "nearest/suite.mjs",
  page: "large/builtin.mjs",
  pictures: "pictures.mjs",
  quality: "quality/suite.mjs",
  rollcall: "rollcall/suite.mjs",
  scaling: "scaling/suite.mjs",
  soak: "soak/suite.mjs",
  upgrade: "upgrade/suite.mjs",
  verdicts: "verdicts/suite.mjs",
  waits: "waits/suite.mjs",
  weak: "weak/suite.mjs",
};

/**
 * Runs the suite that the first argument names, and exits.
 * @param {Suite} acts the default suite
 */
export async function runSuite(acts) {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
  const args = process.argv.slice(2), report = new Report();
  const name = args.length === 0 || args[0].startsWith("-") ? "e2e" : args.shift();
  try {
    if (name !== "e2e" && !SUITES[name]) throw new Failure(`there is no suite ${name}: ${Object.keys(SUITES)}`);
    await run(name === "e2e" ? acts : (await import(`../${SUITES[name]}`)).default, name, args, report);
  } catch (err) {
    console.error(err instanceof Failure ? err.message : err);
    process.exitCode = 1;
  }
  process.exit(process.exitCode ?? (report.failed.length + report.skipped.length > 0 ? 1 : 0));
}

/**
 * @param {Suite} suite
 * @param {string} name
 * @param {string[]} args
 * @param {Report} report
 */
async function run(suite, name, args, report) {
  const { values: options, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      maille: { type: "string", default: "bin/maille" },
      out: { type: "string", default: `bench/out/${name}` },
      ...suite.options,
    },
  });
  const out = path.resolve(options.out), binary = path.resolve([options.maille].flat()[0]);
  await rm(out, { recursive: true, force: true });
  await mkdir(out, { recursive: true });
  // An act replaces ctx.undo with its own list, and clears that away itself.
  const undo = [], web = await site(suite.routes);
  const ctx = { binary, out, report, undo, room: name, people: {}, site: web, starvation: new StarvationMonitor() };
  try {
    await suite.run(ctx, options, positionals);
  } finally {
    await unwind(undo);
    web.close();
    for (const [figure, text] of Object.entries(report.figures)) console.log(`  ${figure}: ${text}`);
    for (const result of report.failed) console.log(`FAILED: ${result.name}`);
    console.log(`artefacts: ${out}`);
  }
}
