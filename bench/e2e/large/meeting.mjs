// What the large-meeting benchmarks share: three nodes, simulated participants, and Chromium behind a slow uplink.
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "../lib/browser.mjs";
import { Hopeless, until } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { here, Namespace } from "../lib/namespace.mjs";
import { start } from "../lib/program.mjs";

export const ROOM = "large";
export const REGIONS = ["paris", "lyon", "marseille"];
export const PARTICIPANTS = 150;
// As root, Chromium would raise the priority of its threads and starve the nodes.
export const CHROMIUM = `setpriv --bounding-set=-sys_nice ${process.env.CHROMIUM || "/usr/bin/chromium"}`;
const RAMP_TIMEOUT_S = 300;
// The tracks of the last bots reach subscribers with the next negotiation.
const SETTLE_MS = 6000;

/** Starts the nodes, and a namespace from which a browser reaches them. */
export async function deploy(ctx) {
  const ns = await Namespace.open();
  ctx.undo.push(() => ns.close());
  // An empty room section selects the default settings of a room.
  const deployment = await Deployment.start(ctx, {
    address: here,
    regions: REGIONS,
    kill: true,
    settings: () => ({ room: {}, region_learning: "off" }),
  });
  return { ns, deployment };
}

/** Starts Chromium in the namespace, and lets it treat the origin of url as secure. */
export async function launchInside(ctx, ns, url) {
  const browser = await launch({
    executable: await ns.wrapper(ctx.out, CHROMIUM),
    more: [`--unsafely-treat-insecure-origin-as-secure=${new URL(url).origin}`],
  });
  ctx.undo.push(() => browser.close());
  return browser;
}

/** Starts bots, and resolves when all have joined. */
export async function addBots(ctx, deployment, name, count, args) {
  const targets = REGIONS.map((region) => deployment.nodes[region].ws).join();
  const bots = start(ctx, name, deployment.binary, ["bench", "run", ...args, "--room", ROOM, "--target", targets, "--api-key", deployment.key.name, "--api-secret", deployment.key.secret]);
  await until(`${count} bots have joined`, RAMP_TIMEOUT_S, () => {
    if (bots.exitCode !== null) throw new Hopeless(`maille bench run ended early:\n${bots.printed}`);
    return bots.printed.includes(` s  ${count}/${count} `) || bots.printed.trimEnd().split("\n").at(-1);
  });
  await sleep(SETTLE_MS);
}

/** Limits what the namespace sends, with a queue of 300 ms as in a home router. */
export async function limitUplink(ns, kbit) {
  const [route] = JSON.parse((await ns.inside("ip", "-json", "route", "show", "default")).stdout);
  await ns.inside("tc", "qdisc", "replace", "dev", route.dev, "root", "tbf", "rate", `${kbit}kbit`, "burst", "8kb", "latency", "300ms");
}
