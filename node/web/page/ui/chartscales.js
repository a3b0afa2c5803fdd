// @ts-check
// Where a chart draws its samples. Positions are percentages, so nothing is measured, and a chart fits any width.
import { endOf, sampleIndexAt, startOf } from "../state/intervals.js";

/** @import { Interval } from "../state/intervals.js" */

/**
 * @typedef {{from: number, to: number, x: (at: string | number) => number}} Scale the horizontal one; x is in 0..100
 * @typedef {{grid: number[], y: (value: number) => number}} ValueScale y is 0 at the top, and 100 at the bottom
 */

/**
 * @template S
 * @typedef {(sample: S) => number | undefined} Series undefined where its value is unknown
 */

/**
 * @template S
 * @typedef {object} Dimension how samples lie along the horizontal axis
 * @property {string} name
 * @property {(sample: S) => number} positionOf
 * @property {(samples: S[], at: number) => number} indexAt
 * @property {(samples: S[], valueOf: Series<S>, scale: Scale, values: ValueScale) => string} path the SVG path of a
 *   series, in a box of 100 by 100
 */

/** Samples that are further apart than this are not connected, in ms. */
const GAP_LIMIT = 1000;

/**
 * @param {number} from
 * @param {number} to greater than from
 * @returns {Scale}
 */
export const scaleBetween = (from, to) => ({
  from, to, x: (at) => Math.round(Math.min(Math.max((Number(at ?? 0) - from) / (to - from), 0), 1) * 10_000) / 100,
});

/** @param {number} share of the height, from the bottom */
const yOf = (share) => Number((100 - 100 * share).toFixed(1));

/**
 * Starts at 0, and ends at a round number whose half is also round.
 * @param {number} max
 * @param {number} steps the number of gaps between grid lines
 * @returns {ValueScale}
 */
export function linearValues(max, steps) {
  const power = 10 ** Math.floor(Math.log10(max));
  const top = power * ([1, 2, 3, 4, 6, 8].find((factor) => factor * power >= max) ?? 10);
  return { grid: Array.from({ length: steps + 1 }, (_, i) => top * i / steps), y: (value) => yOf(value / top) };
}

/**
 * Has a grid line at each power of ten. Values below min, such as 0, lie on the lowest one.
 * @param {number} min greater than 0
 * @param {number} max
 * @returns {ValueScale}
 */
export function logarithmicValues(min, max) {
  const bottom = Math.floor(Math.log10(min)), decades = Math.max(Math.ceil(Math.log10(max)) - bottom, 1);
  return {
    grid: Array.from({ length: decades + 1 }, (_, i) => 10 ** (bottom + i)),
    y: (value) => yOf(Math.max(Math.log10(value) - bottom, 0) / decades),
  };
}

/**
 * The dimension of samples that describe intervals, so the line has steps. It is interrupted where the value is unknown
 * or no sample was taken.
 * @template {Interval} S
 * @returns {Dimension<S>}
 */
export const overTime = () => ({
  name: "Time",
  positionOf: (sample) => (startOf(sample) + endOf(sample)) / 2,
  indexAt: sampleIndexAt,
  path(samples, valueOf, { x }, { y }) {
    let path = "", end = -Infinity;
    for (const sample of samples) {
      const value = valueOf(sample), start = startOf(sample);
      if (value !== undefined) path += `${start - end > GAP_LIMIT ? `M${x(start)} ` : "V"}${y(value)}H${x(endOf(sample))}`;
      end = value === undefined ? -Infinity : endOf(sample);
    }
    return path;
  },
});

/**
 * The dimension of samples that are points, which straight lines connect.
 * @template S
 * @param {string} name
 * @param {(sample: S) => number} positionOf
 * @returns {Dimension<S>}
 */
export const overPoints = (name, positionOf) => ({
  name, positionOf,
  indexAt(samples, at) {
    const distances = samples.map((sample) => Math.abs(positionOf(sample) - at));
    return distances.indexOf(Math.min(...distances));
  },
  path: (samples, valueOf, { x }, { y }) => samples.flatMap((sample) => {
    const value = valueOf(sample);
    return value === undefined ? [] : `${x(positionOf(sample))} ${y(value)}`;
  }).map((point, i) => (i === 0 ? "M" : "L") + point).join(""),
});
