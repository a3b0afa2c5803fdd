// @ts-check
// Decides which tiles stay on screen: the user's own pins, and the sign-language interpreters, who are pinned until the
// user unpins them.

/** @import { Tile } from "./tiles.js" */

/**
 * @typedef {object} Pins keys of tiles
 * @property {string[]} chosen in the order of pinning
 * @property {string[]} interpreters
 * @property {string[]} dismissed the interpreters whom the user has unpinned
 */

/** With more, the tiles beside a slide are too small to read lips or signs. */
export const PIN_LIMIT = 4;

/** @type {Pins} */
export const NO_PINS = { chosen: [], interpreters: [], dismissed: [] };

/**
 * Interpreters take turns, and the one who rests turns the camera off.
 * @param {Tile} tile
 */
const interprets = ({ sid, screen, mine, participant }) => participant.interpreter && sid !== "" && !screen && !mine;

/**
 * @param {Pins} pins
 * @param {Map<string, Tile>} tiles by key
 * @returns {Pins}
 */
export const followPins = ({ chosen, dismissed }, tiles) => ({
  chosen: chosen.filter((key) => tiles.has(key)), dismissed,
  interpreters: [...tiles.values()].filter(interprets).map(({ key }) => key)
    .filter((key) => !dismissed.includes(key)),
});

/**
 * @param {Pins} pins
 * @param {string} key
 */
export const isPinned = ({ chosen, interpreters }, key) => chosen.includes(key) || interpreters.includes(key);

/**
 * @param {Pins} pins
 * @param {Tile} tile
 * @returns {Pins | null} null if too many are pinned
 */
export function withPinToggled(pins, tile) {
  const { chosen, interpreters, dismissed } = pins, { key } = tile;
  const without = (/** @type {string[]} */ keys) => keys.filter((other) => other !== key);
  if (isPinned(pins, key)) {
    const dismissedNow = interpreters.includes(key) ? [...dismissed, key] : dismissed;
    return { chosen: without(chosen), interpreters: without(interpreters), dismissed: dismissedNow };
  }
  if (interprets(tile)) return { chosen, interpreters: [...interpreters, key], dismissed: without(dismissed) };
  return chosen.length < PIN_LIMIT ? { ...pins, chosen: [...chosen, key] } : null;
}

/**
 * Returns the key of the pinned tile to show large, or "". A shared screen keeps the stage from the cameras.
 * @param {Pins} pins
 * @param {Map<string, Tile>} tiles
 */
export function stagedPin({ chosen }, tiles) {
  const presenting = [...tiles.values()].some(({ screen }) => screen);
  return (presenting ? chosen.findLast((key) => tiles.get(key)?.screen) : chosen[0]) ?? "";
}

/**
 * @param {Pins} pins
 * @param {string} staged the key of the large tile
 * @returns {string[]} the others that are on every page
 */
export const pinsBeside = ({ chosen, interpreters }, staged) =>
  [...new Set([...interpreters, ...chosen])].filter((key) => key !== staged);
