// Each directory in acts is a group: the gate (.ci/run), or the acceptance group of that name (.ci/acceptance). Its
// index.mjs lists its acts in the order in which they run.
import { readdir } from "node:fs/promises";
import { assert } from "./check.mjs";
import { file } from "./site.mjs";
import { limits } from "./timings.mjs";

/**
 * @typedef {object} Case
 * @property {string} name
 * @property {number} seconds its timeout
 * @property {(ctx: object) => Promise<unknown>} run
 * @property {boolean} [vital] the later cases of its act depend on it
 * @property {boolean} [manual] no group runs it, because it needs something that no package provides, such as the H.264
 *   plugin that Firefox downloads
 * @property {import("./standing.mjs").Allowance} [allow]
 */

/**
 * @typedef {object} Act
 * @property {string} name also names its room
 * @property {Case[]} cases
 * @property {boolean} [dev] it uses the three nodes of the runner's `maille dev`, instead of starting its own
 * @property {boolean} [stopsNode] it stops one of those, so it runs after the other acts that use them
 * @property {boolean} [benchmark] it only runs with --timings
 * @property {import("./standing.mjs").Allowance} [allow]
 */

/**
 * Returns the acts of a group, without their manual cases. It loads all groups, so that the gate notices a broken import.
 * @param {string} [group] without one, nothing is left out
 * @returns {Promise<(Act & {group: string})[]>}
 */
export async function actsOf(group) {
  const acts = [];
  for (const name of await readdir(file("acts"))) {
    for (const act of (await import(`../acts/${name}/index.mjs`)).default) acts.push({ ...act, group: name });
  }
  const timed = new Set(acts.filter((act) => act.group === "timings").map((act) => act.name));
  const unmatched = timed.symmetricDifference(new Set(Object.keys(limits)));
  assert(unmatched.size === 0, `only one of acts/timings and lib/timings.mjs has ${[...unmatched].join(", ")}`);
  if (!group) return acts;
  return acts.filter((act) => act.group === group).map((act) => ({ ...act, cases: act.cases.filter((c) => !c.manual) }));
}
