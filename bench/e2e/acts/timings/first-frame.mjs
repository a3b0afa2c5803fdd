// How soon a newcomer sees the first video frame, on one node and across regions.
import { nodes } from "../../lib/addresses.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

const SAMPLES = 10;
// Between two newcomers, so that none is served by the keyframe that came for the one before.
const PAUSE_MS = 600;

const rank = (sorted, p) => sorted[Math.min(sorted.length - 1, Math.ceil(p * sorted.length) - 1)];

async function firstFrames(ctx) {
  ctx.people.mona = await Person.enter(ctx, ctx.room, { name: "mona", url: nodes.paris.ws, region: "paris" });
  const viewer = await Person.open(ctx, { name: "newcomer", url: nodes.paris.ws, region: "paris" });
  ctx.people.newcomer = viewer;
  for (const [what, url, v0] of [
    ["on one node", nodes.paris.ws, false],
    ["on one node, two peer connections", nodes.paris.ws, true],
    ["across regions", nodes.marseille.ws, false],
    ["across regions, two peer connections", nodes.marseille.ws, true],
  ]) {
    const took = [];
    for (let i = 0; i < SAMPLES; i++) {
      const name = `newcomer-${v0 ? "two" : "one"}-${new URL(url).port}-${i}`;
      await new Promise((r) => setTimeout(r, PAUSE_MS));
      took.push(await viewer.ask(20, "sample", url, token(ctx.room, name), v0, "mona"));
    }
    took.sort((a, b) => a - b);
    const [p50, p95] = [rank(took, 0.5), rank(took, 0.95)].map(Math.round);
    ctx.report.figure(`join to first decoded frame, ${what}`, `p50 ${p50} ms, p95 ${p95} ms (${SAMPLES})`, { p50, p95, samples: took.map(Math.round) });
  }
}

export default [{ name: "how soon a newcomer sees a picture", seconds: 150, run: firstFrames }];
