// Turns the soak test's observations into figures.

// Marks are two seconds apart, so a beep further from a flash belongs to another.
const PAIRING_LIMIT_MS = 1000;
const MIN_PAIRS = 3;

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/**
 * @param {{flashes: number[], beeps: number[]}} marks times in milliseconds
 * @returns {number} the median time by which video lags audio, in milliseconds; NaN if too few marks were seen and heard
 */
export function lipSyncOffset({ flashes, beeps }) {
  const offsets = flashes.flatMap((flash) => beeps.map((beep) => flash - beep).filter((offset) => Math.abs(offset) < PAIRING_LIMIT_MS));
  return offsets.length < MIN_PAIRS ? NaN : Math.round(median(offsets));
}

/**
 * Leaves out the lowest and the highest value. A median would not do for a node's heap, which steps by a tenth whenever
 * the links open or close a spare socket with its 2 MB buffer.
 * @param {number[]} values at least three
 */
function trimmedMean(values) {
  const kept = values.toSorted((a, b) => a - b).slice(1, -1);
  return Math.round(kept.reduce((sum, value) => sum + value) / kept.length);
}

/**
 * Compares the last quarter of a series with the second. The first is left out because buffers and pools fill in it.
 * @param {number[]} samples at regular intervals
 * @returns {{early: number, late: number}} the trimmed means
 */
export function trend(samples) {
  const quarter = Math.ceil(samples.length / 4);
  return { early: trimmedMean(samples.slice(quarter, 2 * quarter)), late: trimmedMean(samples.slice(-quarter)) };
}
