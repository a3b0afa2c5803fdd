// The faults of a burst. Each function resolves when its fault has healed.
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../lib/check.mjs";
import { REGIONS } from "./schedule.mjs";

/** Records a fault, with its effect in the terms of bench/robustness/history, for as long as it runs. */
async function recorded(burst, step, effect, run) {
  const event = burst.record({ kind: "fault", reason: step.op, ...effect });
  await run();
  event.until = Date.now();
}

/** Returns a fault of a node's process. It is skipped while another one affects that process. */
const ofProcess = (name, run) => async (burst, step) => {
  const { rig } = burst;
  if (rig.faulty.has(step.node)) return;
  rig.faulty.add(step.node);
  await recorded(burst, step, { name, node: step.node }, () => run(rig, step)).finally(() => rig.faulty.delete(step.node));
};

const restartAfter = (signal) => async ({ deployment }, { node, duration }) => {
  deployment.child(node).kill(signal);
  await Promise.all([deployment.child(node).ended, sleep(duration)]);
  await deployment.crash(node); // forgets the process
  deployment.spawn(node);
};

/** The nodes' drain_s is too short to move everyone. */
async function drainAndRestart(rig, step) {
  await rig.cli(step.node, "node", "drain", "--wait");
  await restartAfter("SIGTERM")(rig, step);
}

async function cut({ network, cuts }, from, to, duration) {
  const key = `${from} ${to}`;
  cuts[key] = (cuts[key] ?? 0) + 1;
  await network.cut(from, to);
  await sleep(duration);
  await network.cut(from, to, --cuts[key] > 0);
}

/** @type {Record<string, (burst: import("./burst.mjs").Burst, step: import("./schedule.mjs").Step) => Promise<void>>} */
export const faults = {
  kill: ofProcess("down", restartAfter("SIGKILL")),
  stop: ofProcess("stopping", restartAfter("SIGTERM")),
  restart: ofProcess("stopping", drainAndRestart),
  upgrade: ofProcess("stopping", (rig, step) => {
    rig.deployment.binary = rig.binary;
    return drainAndRestart(rig, step);
  }),
  freeze: ofProcess("unreachable", async ({ deployment }, { node, duration }) => {
    deployment.child(node).kill("SIGSTOP");
    await sleep(duration);
    deployment.child(node).kill("SIGCONT");
  }),
  drain: ofProcess("harmless", async (rig, { node, duration }) => {
    // Both commands can fail without a quorum.
    await Promise.allSettled([rig.cli(node, "node", "drain"), sleep(duration)]);
    await until(`${node} accepts participants again`, 10, () => rig.cli(node, "node", "undrain").then(() => true));
  }),
  partition(burst, step) {
    const { node, duration } = step;
    const directions = REGIONS.filter((r) => r !== node).flatMap((other) => [[node, other], [other, node]]);
    return recorded(burst, step, { name: "unreachable", node }, () => Promise.all(directions.map((ends) => cut(burst.rig, ...ends, duration))));
  },
  oneWay(burst, step) {
    const { node, peer, duration } = step;
    return recorded(burst, step, { name: "unreachable", node, peer }, () => cut(burst.rig, node, peer, duration));
  },
  cutSocket(burst, step) {
    const { identity, duration } = step;
    return recorded(burst, step, { name: "harmless", identity }, () => sleep(duration / 2).then(burst.rig.users[identity].frontend.cut()));
  },
};
