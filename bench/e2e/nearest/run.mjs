// Measures region learning with real browsers.
//
//   node bench/e2e/nearest/run.mjs --maille bin/maille --out bench/out/nearest
import { mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { parseArgs } from "node:util";
import { playOnce } from "../lib/act.mjs";
import { Report } from "../lib/check.mjs";
import { site } from "../lib/site.mjs";
import { StarvationMonitor } from "../lib/starvation.mjs";
import { learning } from "./learning.mjs";

const { values: options } = parseArgs({
  options: { maille: { type: "string", default: "bin/maille" }, out: { type: "string", default: "bench/out/nearest" } },
});
const out = path.resolve(options.out);
await rm(out, { recursive: true, force: true });
await mkdir(out, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

const report = new Report();
await playOnce({ binary: path.resolve(options.maille), out, report, site: await site(), starvation: new StarvationMonitor() }, learning);
console.log(`artefacts: ${out}`);
process.exit(report.failed.length + report.skipped.length > 0 ? 1 : 0);
