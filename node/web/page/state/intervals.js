// @ts-check
// Samples that each describe an interval of time.

/** @typedef {{time_ms: string | number, duration_ms?: number}} Interval its time is its end */

/** @param {Interval} sample */
export const endOf = (sample) => Number(sample.time_ms ?? 0);

/** @param {Interval} sample */
export const startOf = (sample) => endOf(sample) - Number(sample.duration_ms ?? 0);

/**
 * @param {Interval[]} samples oldest first
 * @param {number} time in ms
 */
export const sampleIndexAt = (samples, time) => Math.max(samples.findLastIndex((s) => startOf(s) <= time), 0);
