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
// --group runs the acts of a group in lib/groups.mjs, and fails if a case is skipped.
import { access, writeFile } from "node:fs/promises";
import path from "node:path";
import { asked, play } from "./lib/act.mjs";
import { launch } from "./lib/browser.mjs";
import { Failure, within } from "./lib/check.mjs";
import { Cluster } from "./lib/cluster.mjs";
import { actsOf } from "./lib/groups.mjs";
import { standing } from "./lib/standing.mjs";
import { runSuite } from "./lib/suite.mjs";
import { checkTimings, limits } from "./lib/timings.mjs";
import agent from "./cases/agent.mjs";
import again from "./cases/again.mjs";
import alerts from "./cases/alerts.mjs";
import backend from "./cases/backend.mjs";
import background from "./cases/background.mjs";
import broadcast from "./cases/broadcast.mjs";
import codecChange from "./cases/codecchange.mjs";
import codecs from "./cases/codecs.mjs";
import components from "./cases/components.mjs";
import consent from "./cases/consent.mjs";
import crowd from "./cases/crowd.mjs";
import doors, { early } from "./cases/doors.mjs";
import operator from "./cases/console.mjs";
import haste from "./cases/haste.mjs";
import hls from "./cases/hls.mjs";
import https from "./cases/https.mjs";
import hungNode from "./cases/hung-node.mjs";
import demo from "./cases/demo.mjs";
import drain from "./cases/drain.mjs";
import idle, { joins } from "./cases/figures.mjs";
import detour from "./cases/detour.mjs";
import failover from "./cases/failover.mjs";
import rejoin from "./cases/rejoin.mjs";
import ffmpeg from "./cases/ffmpeg.mjs";
import firefox from "./cases/firefox.mjs";
import gated from "./cases/gated.mjs";
import gestures from "./cases/gestures.mjs";
import ingress from "./cases/ingress.mjs";
import interop from "./cases/interop.mjs";
import joining from "./cases/join.mjs";
import kamailio from "./cases/kamailio.mjs";
import live from "./cases/live.mjs";
import matrix from "./cases/matrix.mjs";
import mesh from "./cases/mesh.mjs";
import midOffer from "./cases/midoffer.mjs";
import narrow from "./cases/narrow.mjs";
import oldClient from "./cases/oldclient.mjs";
import pages, { parting } from "./cases/pages.mjs";
import phones from "./cases/phones.mjs";
import proxies from "./cases/proxies.mjs";
import record from "./cases/record.mjs";
import rights from "./cases/rights.mjs";
import screens from "./cases/screens.mjs";
import sdk from "./cases/sdk.mjs";
import sdkFailover from "./cases/sdk-failover.mjs";
import secret from "./cases/secret.mjs";
import lobby from "./cases/lobby.mjs";
import service from "./cases/service.mjs";
import settings from "./cases/settings.mjs";
import sharp, { busy } from "./cases/sharp.mjs";
import speechEngine, { engineFailover } from "./cases/speechengine.mjs";
import subtitles from "./cases/subtitles.mjs";
import transcriptEditor from "./cases/transcripteditor.mjs";
import talk from "./cases/talk.mjs";
import turn from "./cases/turn.mjs";
import turnProxy from "./cases/turnproxy.mjs";
import watch from "./cases/watch.mjs";
import webinar from "./cases/webinar.mjs";
import whip from "./cases/whip.mjs";
import words from "./cases/words.mjs";
import council from "./council/act.mjs";
import groupMove from "./council/gaps.mjs";
import drafts from "./drafts/act.mjs";
import encryption from "./encryption/acts.mjs";
import hybrid from "./hybrid/acts.mjs";
import effects from "./firstweek/effects.mjs";
import invitation from "./firstweek/invitation.mjs";
import jury from "./firstweek/jury.mjs";
import installedMinutes from "./minutes/act.mjs";
import soak from "./soak/meeting.mjs";
import organisation from "./organisation/acts.mjs";
import workday from "./workday/acts.mjs";

const TOTAL_S = 3300;

const acts = [
  { name: "meeting", cases: [...joining, ...mesh, ...talk, ...words, ...watch, ...rights, ...early, ...doors] },
  { name: "pages", cases: [...pages, ...gestures, ...parting, ...background] },
  { name: "again", cases: again },
  { name: "mid-offer", cases: midOffer },
  { name: "haste", cases: haste },
  { name: "backend", cases: backend },
  { name: "agent", cases: agent },
  { name: "codecs", cases: codecs },
  { name: "gated", cases: gated },
  { name: "record", cases: record },
  { name: "secret", cases: secret },
  { name: "components", cases: components },
  { name: "drain", cases: drain },
  { name: "console", cases: operator },
  { name: "whip", cases: [...whip, ...ffmpeg] },
  { name: "newcomers", cases: joins, benchmark: true },
  { name: "live", cases: live },
  { name: "sharp", cases: sharp },
  { name: "sharp-busy", cases: busy, benchmark: true },
  { name: "demo", cases: demo }, // stops a node, so it comes last
];

/** These start nodes of their own, so the three have ended before. */
const after = [
  { name: "idle", cases: idle },
  { name: "settings", cases: settings },
  ...screens,
  ...codecChange,
  { name: "firefox", cases: firefox },
  { name: "old-client", cases: oldClient },
  { name: "narrow", cases: narrow },
  { name: "turn", cases: turn },
  ...turnProxy,
  { name: "interop", cases: interop },
  { name: "https", cases: https },
  { name: "broadcast", cases: broadcast },
  { name: "hls", cases: hls },
  { name: "ingress", cases: ingress },
  { name: "subtitles", cases: subtitles },
  { name: "editor-chromium", cases: transcriptEditor("Chromium") },
  { name: "editor-firefox", cases: transcriptEditor("Firefox") },
  { name: "speech-engine", cases: speechEngine },
  engineFailover,
  installedMinutes,
  { name: "phones", cases: phones },
  { name: "kamailio", cases: kamailio },
  ...service,
  lobby,
  webinar,
  crowd,
  ...["chromium", "firefox"].flatMap((browser) => [effects(browser), invitation(browser), jury(browser)]),
  ...proxies,
  ...failover,
  ...detour,
  ...rejoin,
  hungNode,
  ...matrix,
  ...soak,
  consent,
  ...workday,
  drafts,
  ...organisation,
  ...council,
  groupMove,
  ...encryption,
  ...hybrid,
  { name: "alerts", cases: alerts },
  { name: "sdk", cases: sdk },
  { name: "sdk-failover", cases: sdkFailover },
];

const options = {
  group: { type: "string" },
  only: { type: "string", multiple: true },
  timings: { type: "boolean", default: false },
  keep: { type: "boolean", default: false },
};

let ctx, opt, report, cluster;
let stopping = false;

const selected = (list) => actsOf(list, opt.group).filter((act) => asked(opt.only, act) && (opt.timings ? act.name in limits : !act.benchmark));

async function main() {
  await access(ctx.binary).catch(() => {
    throw new Failure(`${ctx.binary} does not exist: run make build`);
  });
  const all = selected([...acts, ...after]);
  if (all.length === 0) throw new Failure("no case matches --group and --only");
  if (!(await report.run("Chromium starts", 45, async () => {
    ctx.browser = await launch();
    report.figure("browser", `Chromium ${ctx.browser.version()}`);
  }))) return;
  if (selected(acts).length > 0) await mesh3();
  for (const act of selected(after)) await play(ctx, act, opt.only, () => {});
  if (opt.timings) for (const act of all) await checkTimings(report, act.name);
}

async function mesh3() {
  if (!(await report.run("maille dev is ready", 45, async () => report.figure("maille dev ready after", `${await cluster.start(40)} ms`)))) return;
  for (const act of selected(acts)) {
    await play(ctx, act, opt.only, () => {
      if (cluster.exited) throw new Failure(`maille dev ended in the middle: ${JSON.stringify(cluster.exited)}`);
    });
  }
  if (!opt.keep) await ended();
}

async function ended() {
  await report.run("maille dev ends cleanly on SIGTERM", 15, async () => {
    const how = await cluster.stop();
    if (how.code !== 0) throw new Failure(`maille dev ended with ${JSON.stringify(how)}`);
  }, () => standing.collect());
}

async function close() {
  if (stopping) return;
  stopping = true;
  await within("Chromium closes", 10, ctx.browser?.close()).catch(() => ctx.browser?.process?.()?.kill("SIGKILL"));
  if (cluster.child && !cluster.exited) await ended();
}

function summary(fatal) {
  const { failed, skipped, unsteady } = report;
  const seconds = Math.round((Date.now() - report.started) / 1000);
  console.log(`\n${report.results.filter((r) => !r.error && !r.skipped).length} ok, ${failed.length} failed, ${unsteady.length} unsteady, ${skipped.length} skipped, ${seconds} s`);
  for (const r of skipped) console.log(`  skipped: ${r.name}: ${r.skipped}`);
  for (const r of unsteady) console.log(`  UNSTEADY, failed on a starved machine and passed in the replay: ${r.name}`);
  if (fatal) console.log(`\n${fatal instanceof Failure ? fatal.message : fatal.stack}`);
  if (fatal || failed.length) console.log(`\n--- last lines of maille dev (all: ${cluster.logFile})\n${cluster.tail(30)}`);
  const { results, figures, numbers } = report;
  return writeFile(path.join(ctx.out, "report.json"), JSON.stringify({ results, figures, numbers }, null, 2));
}

async function run(context, flags) {
  cluster = new Cluster(context.binary, path.join(context.out, "maille.log"));
  ctx = Object.assign(context, { cluster, keep: flags.keep, timings: flags.timings, guests: [], browser: null });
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
