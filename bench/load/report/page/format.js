// @ts-check
// The values of the charts, with their units.

/** @param {number} value */
const rounded = (value) => Number(value.toPrecision(3));

/** @param {number} ms */
export const duration = (ms) => (ms >= 1000 ? `${rounded(ms / 1000)} s` : `${rounded(ms)} ms`);

/** @param {number} value */
export const percent = (value) => `${rounded(value)}%`;

/** @param {number} value */
export const count = (value) => value.toLocaleString("en");
