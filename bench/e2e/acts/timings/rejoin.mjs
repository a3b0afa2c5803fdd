// @ts-check
// Audio gaps when Firefox loses its node. It cannot resume on another one, and joins again.
import { setTimeout as sleep } from "node:timers/promises";
import { standing } from "../../lib/standing.mjs";
import { gap, HERE, meet, THERE } from "./partial-outage.mjs";

/** @typedef {import("./partial-outage.mjs").Context} Context */

/** Starting a browser delays the nodes, which makes them more tolerant of silence for a while. */
const SETTLE_MS = 10_000;

/** @param {Context} ctx */
async function killNode(ctx) {
  await sleep(SETTLE_MS);
  standing.allow({ reconnects: ["bob"] });
  const since = Date.now();
  await ctx.deployment.crash(THERE);
  await sleep(2000); // the audio that is already on its way must not count as the recovery
  ctx.report.measure(`node killed: audio gap, Firefox, ${ctx.tested.client}`, await gap(ctx, since), "ms");
}

/**
 * @param {"page" | "2pc"} client
 * @param {string} [entry]
 */
const act = (client, entry) => ({
  name: `rejoin-${client}`,
  benchmark: true,
  cases: [
    {
      name: "participants hear each other", seconds: 40, vital: true,
      run: (/** @type {Context} */ ctx) => meet(ctx, "firefox", client, entry),
    },
    { name: "Firefox's node is killed", seconds: 40, run: killNode },
  ],
});

export default [act("page"), act("2pc", HERE)];
