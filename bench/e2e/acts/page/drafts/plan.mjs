// Deals out what happens in a run. Independent draws would leave a short run without some of the combinations.

/**
 * @typedef {ReturnType<typeof import("../../../lib/random.mjs").seeded>} Random
 * @typedef {{title: string, play: (random: Random) => Promise<void>}} Episode
 *
 * @typedef {object} Part of a run
 * @property {(random: Random) => Episode[]} episodes those of one seed
 * @property {() => Promise<void>} reset lets the next episode start after one that could not continue
 */

/** @type {<T>(random: Random, items: T[]) => T[]} */
export function shuffled(random, items) {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0]);
}

/**
 * Shuffles items into hands of a size, except for the last.
 * @type {<T>(random: Random, items: T[], size: number) => T[][]}
 */
export function deal(random, items, size) {
  const deck = shuffled(random, items);
  return Array.from({ length: Math.ceil(deck.length / size) }, (_, i) => deck.slice(i * size, (i + 1) * size));
}
