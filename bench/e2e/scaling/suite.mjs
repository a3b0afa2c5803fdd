// Runs one test of an elastic mesh with real processes. It requires root, and has no route out of its network
// namespace.
//
//   node bench/e2e/run.mjs scaling autoscale|hostname|chart
import { spawnSync } from "node:child_process";
import { playOnce } from "../lib/act.mjs";
import { assert } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import autoscale from "./autoscale.mjs";
import chart from "./chart.mjs";
import hostname from "./hostname.mjs";

/** Runs this process's command again in new namespaces, and exits. */
function isolate() {
  // A proxy would be unreachable from the namespace.
  const env = Object.fromEntries(Object.entries(process.env).filter(([variable]) => !/_proxy$/i.test(variable)));
  const command = ["--net", "--mount", ...process.argv, "--isolated"];
  process.exit(spawnSync("unshare", command, { stdio: "inherit", env }).status ?? 1);
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { isolated: { type: "boolean" } },
  async run(ctx, options, [name]) {
    const act = { autoscale, hostname, chart }[name];
    assert(act, "name one test: autoscale, hostname or chart");
    if (!options.isolated) isolate();
    // Each test adds its own nodes, whose configuration has the default cluster name.
    ctx.deployment = await Deployment.start({ ...ctx, room: name }, { regions: [], cluster: "maille", kill: true });
    ctx.key = ctx.deployment.key;
    await playOnce(ctx, { name, ...act });
  },
};
