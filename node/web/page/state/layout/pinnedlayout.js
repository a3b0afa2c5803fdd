// @ts-check
// The layout of a large tile with pinned ones, which are larger than ordinary thumbnails.
import { GAP, RATIO } from "./stage.js";

/** The pinned tiles take at most this share of the width if they are beside the large one, or else of the height. */
const BESIDE_SHARE = 0.3, BELOW_SHARE = 0.5;
/** Columns beside the large tile, or rows below it. */
const LINE_LIMIT = 3;

/**
 * Like arrange in stage.js.
 * @param {number} count the small tiles that must fit
 * @param {number} width
 * @param {number} height
 */
export function arrangePinned(count, width, height) {
  const side = width > height;
  /** @type {(space: number, parts: number) => number} */
  const divide = (space, parts) => (space + GAP) / parts - GAP;
  const options = Array.from({ length: LINE_LIMIT }, (_, i) => {
    const lines = i + 1, each = Math.ceil(count / lines);
    const size = side ? Math.min(divide(width * BESIDE_SHARE, lines), divide(height, each) * RATIO)
      : Math.min(divide(height * BELOW_SHARE, lines) * RATIO, divide(width, each));
    return { lines, size };
  });
  const { lines, size } = options.reduce((best, option) => (option.size > best.size ? option : best));
  const tile = { width: Math.max(1, Math.floor(size)), height: Math.max(1, Math.floor(size / RATIO)) };
  const [space, step] = side ? [height, tile.height] : [width, tile.width];
  const big = side ? { width: Math.floor(width - lines * (tile.width + GAP)), height: Math.floor(height) }
    : { width: Math.floor(width), height: Math.floor(height - lines * (tile.height + GAP)) };
  return { seats: lines * Math.floor((space + GAP) / (step + GAP)), side, tile, big };
}
