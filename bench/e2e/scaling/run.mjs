// Runs one test of an elastic mesh with real processes. It requires root, and has no route out of its network namespace.
//
//   node bench/e2e/scaling/run.mjs --maille bin/maille autoscale|hostname|chart
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { parseArgs } from "node:util";
import { playOnce } from "../lib/act.mjs";
import { Report } from "../lib/check.mjs";
import { site } from "../lib/site.mjs";
import { StarvationMonitor } from "../lib/starvation.mjs";
import autoscale from "./autoscale.mjs";
import chart from "./chart.mjs";
import hostname from "./hostname.mjs";

const { values: options, positionals: [name] } = parseArgs({
  allowPositionals: true,
  options: { maille: { type: "string", default: "bin/maille" }, out: { type: "string", default: "bench/out" }, isolated: { type: "boolean" } },
});
const act = { autoscale, hostname, chart }[name];
if (!act) throw new Error("name one test: autoscale, hostname or chart");
if (!options.isolated) {
  // A proxy would be unreachable from the namespace.
  const env = Object.fromEntries(Object.entries(process.env).filter(([variable]) => !/_proxy$/i.test(variable)));
  process.exit(spawnSync("unshare", ["--net", "--mount", ...process.argv, "--isolated"], { stdio: "inherit", env }).status ?? 1);
}

const out = path.resolve(options.out, name);
await rm(out, { recursive: true, force: true });
await mkdir(out, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

const report = new Report();
await playOnce({
  binary: path.resolve(options.maille), out, report, site: await site(), starvation: new StarvationMonitor(),
  key: { name: "APIe2e", secret: randomBytes(24).toString("hex") }, gossipKey: randomBytes(32).toString("base64"),
}, { name, ...act });
for (const [figure, text] of Object.entries(report.figures)) console.log(`  ${figure}: ${text}`);
process.exit(report.failed.length + report.skipped.length > 0 ? 1 : 0);
