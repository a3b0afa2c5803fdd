import { createHash } from "node:crypto";

/**
 * Returns random choices that depend only on the seed.
 * @param {number} seed
 * @returns {{below: (n: number) => number, pick: <T>(list: T[]) => T, weighted: (weights: Record<string, number>) => string}}
 */
export function seeded(seed) {
  let draws = 0;
  const below = (n) => createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % n;
  const pick = (list) => list[below(list.length)];
  const weighted = (weights) => pick(Object.entries(weights).flatMap(([key, weight]) => Array(weight).fill(key)));
  return { below, pick, weighted };
}
