// What the large-meeting benchmarks share: three nodes, simulated participants, and Chromium behind a slow uplink.
import { mkdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "../lib/browser.mjs";
import { Hopeless, until } from "../lib/check.mjs";
import { here, Namespace } from "../lib/namespace.mjs";
import { start } from "../lib/program.mjs";
import { Served } from "../lib/served.mjs";

export const ROOM = "large";
export const REGIONS = ["paris", "lyon", "marseille"];
export const PARTICIPANTS = 150;
// As root, Chromium would raise the priority of its threads and starve the nodes.
export const CHROMIUM = `setpriv --bounding-set=-sys_nice ${process.env.CHROMIUM || "/usr/bin/chromium"}`;
const RAMP_TIMEOUT_S = 300;
// The tracks of the last bots reach subscribers with the next negotiation.
const SETTLE_MS = 6000;

/** Starts the nodes, and a namespace from which a browser reaches them. */
export async function deploy(ctx, binary) {
  await mkdir(ctx.out, { recursive: true });
  const ns = await Namespace.open();
  ctx.undo.push(() => ns.close());
  const served = new Served(binary, ctx.out, here, REGIONS, () => ({ room: {}, region_learning: "off" })); // the default settings of a room
  ctx.undo.push(() => served.kill());
  await served.start(40);
  return { ns, served };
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
export async function addBots(ctx, served, name, count, args) {
  const targets = REGIONS.map((region) => served.nodes[region].ws).join();
  const bots = start(ctx, name, served.binary, ["bench", "run", ...args, "--room", ROOM, "--target", targets, "--api-key", served.key.name, "--api-secret", served.key.secret]);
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
