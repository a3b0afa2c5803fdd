// @ts-check
// Audio gaps when the network fails by halves: a meeting on two nodes of three, 40 ms apart.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { all, Deployment } from "../../lib/deployment.mjs";
import { others } from "../../lib/people.mjs";
import { standing } from "../../lib/standing.mjs";
import { continuousMicrophone, longestGap, recordPlayout } from "./failover.mjs";

/** @typedef {Record<string, any>} Context what lib/act.mjs passes to each case of an act */
/** @typedef {import("../../network/clients.mjs").Participant} Participant */

export const [HERE, THERE, THIRD] = ["paris", "lyon", "marseille"];
/** The direct path is used again after 10 s without loss. */
const RETURN_SECONDS = 20;

/**
 * Ann is in Paris, and Bob in Lyon.
 * @param {Context} ctx
 * @param {Participant["browser"]} browser Bob's
 * @param {Participant["client"]} client Bob's
 * @param {string} [entry] the node that carries Bob's signalling
 */
export async function meet(ctx, browser, client, entry) {
  ctx.tested = { browser, client };
  ctx.deployment = await Deployment.start(ctx, { regions: [HERE, THERE, THIRD], pathOf: () => ({ rtt: 40 }) });
  const audio = { prepare: continuousMicrophone, room: { publishDefaults: { dtx: false } } };
  const prepare = browser === "firefox" ? undefined : audio.prepare; // Firefox's own test tone is continuous
  const people = await all([
    ctx.deployment.enter({ name: "ann", browser: "chromium", client: "1pc", region: HERE, ...audio }),
    ctx.deployment.enter({ name: "bob", browser, client, region: THERE, entry, ...audio, prepare }),
  ]);
  for (const p of people) await p.ask(10, "microphone", true);
  for (const p of people) await p.do(5, recordPlayout, others(ctx, p).map((/** @type {Participant} */ o) => o.name));
  await gap(ctx, Date.now());
}

/**
 * Returns the longest gap in either direction, in ms.
 * @param {Context} ctx
 * @param {number} since
 */
export async function gap({ people: { ann, bob } }, since) {
  return Math.max(...await all([longestGap(ann, bob, since), longestGap(bob, ann, since)]));
}

/** @param {Context} ctx */
const status = (ctx) => cli(ctx.binary, "status", "--admin", new URL(ctx.deployment.nodes[HERE].admin).host)
  .catch((err) => String(err)); // it exits with an error if a problem is urgent

/**
 * @param {Context} ctx
 * @param {boolean} cut
 */
async function cutPath({ deployment: { network } }, cut) {
  await all([network.cut(HERE, THERE, cut), network.cut(THERE, HERE, cut)]);
}

/** @param {Context} ctx */
async function takeDetour(ctx) {
  const since = Date.now();
  await cutPath(ctx, true);
  await sleep(2000);
  ctx.report.measure(`path cut: audio gap, ${ctx.tested.browser}`, await gap(ctx, since), "ms");
  const shown = await status(ctx);
  assert(shown.includes(`the link passes through ${THIRD}`), `the status does not name the fault: ${shown}`);
}

/** @param {Context} ctx */
async function comeBack(ctx) {
  const since = Date.now();
  await cutPath(ctx, false);
  await until("the link is direct", RETURN_SECONDS, async () => !(await status(ctx)).includes("passes through"));
  ctx.report.measure(`path repaired: audio gap, ${ctx.tested.browser}`, await gap(ctx, since), "ms");
}

/** @param {Context} ctx */
async function closeMediaPorts(ctx) {
  standing.allow({ reconnects: ["bob"] });
  const since = Date.now();
  await ctx.deployment.network.sites[THERE].closeMediaPorts();
  await sleep(4000);
  ctx.report.measure(`media ports closed: audio gap, ${ctx.tested.client}`, await gap(ctx, since), "ms");
}

/**
 * @param {string} name
 * @param {(ctx: Context) => Promise<void>} start
 * @param {Record<string, (ctx: Context) => Promise<void>>} cases
 */
const act = (name, start, cases) => ({
  name: `partial-outage-${name}`,
  benchmark: true,
  cases: [
    { name: "participants hear each other", seconds: 40, vital: true, run: start },
    ...Object.entries(cases).map(([name, run]) => ({ name, seconds: 40, run })),
  ],
});

const brokenPath = { "the path between their nodes is cut": takeDetour, "it is repaired": comeBack };
const closedPorts = { "Bob's node loses its media ports": closeMediaPorts };

export default [
  act("chromium", (ctx) => meet(ctx, "chromium", "page"), brokenPath),
  act("firefox", (ctx) => meet(ctx, "firefox", "2pc"), brokenPath),
  act("ports-page", (ctx) => meet(ctx, "chromium", "page"), closedPorts),
  act("ports-sdk", (ctx) => meet(ctx, "chromium", "1pc", HERE), closedPorts),
];
