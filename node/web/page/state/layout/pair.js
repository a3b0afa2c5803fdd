// @ts-check
// The layout of a call of two: the other participant fills the stage, and the user is an inset in its corner.
import { RATIO } from "./stage.js";

/** The inset's share of the stage's longer side, and its limits in px. */
const INSET_SHARE = 0.18, MIN_INSET = 128, MAX_INSET = 260;

/**
 * @param {import("./tiles.js").Tile[]} tiles
 * @returns {string} the key of the other participant's tile, or "" unless there are just two, without a shared screen
 */
export function partnerOf(tiles) {
  const others = tiles.filter(({ mine }) => !mine);
  return tiles.length === 2 && others.length === 1 && !tiles.some(({ screen }) => screen) ? others[0].key : "";
}

/**
 * Like arrange in stage.js.
 * @param {number} width
 * @param {number} height
 */
export function arrangePair(width, height) {
  const inset = Math.round(Math.min(MAX_INSET, Math.max(MIN_INSET, INSET_SHARE * Math.max(width, height))));
  return {
    seats: 2, side: false, tile: { width: inset, height: Math.round(inset / RATIO) },
    big: { width: Math.floor(width), height: Math.floor(height) },
  };
}
