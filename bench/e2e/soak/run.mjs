// Runs the soak test at full length, against the limits for an idle machine. It is never replayed.
//
//   node bench/e2e/soak/run.mjs --maille bin/maille --out bench/out/soak [--minutes 60] [--sdk]
import { mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { parseArgs } from "node:util";
import { playOnce } from "../lib/act.mjs";
import { Report } from "../lib/check.mjs";
import { site } from "../lib/site.mjs";
import { StarvationMonitor } from "../lib/starvation.mjs";
import { soak } from "./meeting.mjs";
import { prioritiseServers } from "./scheduling.mjs";

// A rebinding lasts until the next connectivity check (at most 6 s, RFC 7675 section 5.1) and a keyframe.
const LIMITS = { freezeMs: 1000, rebindingMs: 8000, lipSyncMs: 80 };
const GROWTH_LIMIT = 1.1;
// A shorter run has too few samples after its warm-up to show a trend.
const MIN_MINUTES_FOR_MEMORY = 20;

const { values: options } = parseArgs({
  options: {
    maille: { type: "string", default: "bin/maille" },
    out: { type: "string", default: "bench/out/soak" },
    minutes: { type: "string", default: "60" },
    page: { type: "boolean" }, // the page is the default; existing scripts still pass this flag
    sdk: { type: "boolean", default: false },
  },
});
const minutes = Number(options.minutes);
if (!(minutes > 0)) throw new Error(`--minutes must be a positive number, not "${options.minutes}"`);
const out = path.resolve(options.out);
await rm(out, { recursive: true, force: true });
await mkdir(out, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

if (process.getuid() === 0) prioritiseServers();

const report = new Report();
const ctx = { binary: path.resolve(options.maille), out, report, site: await site(), starvation: new StarvationMonitor() };
await playOnce(ctx, soak(minutes, { ...LIMITS, growth: minutes >= MIN_MINUTES_FOR_MEMORY ? GROWTH_LIMIT : undefined }, options.sdk ? "sdk" : "page"));
for (const [name, text] of Object.entries(report.figures)) console.log(`  ${name}: ${text}`);
console.log(`artefacts: ${out}`);
process.exit(report.failed.length + report.skipped.length > 0 ? 1 : 0);
