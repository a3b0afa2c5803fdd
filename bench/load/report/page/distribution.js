// @ts-check
// The chart of a run's durations at each percentile.
import { axisOf } from "../../../../node/web/page/ui/chart.js";
import { overPoints, scaleBetween } from "../../../../node/web/page/ui/chartscales.js";
import { duration } from "./format.js";
import { chartGroup, choicesOf, noData } from "./group.js";

/** @typedef {{nines: number, index: number}} Percentile as a number of nines: 1 is 90%, 2 is 99% */

const MEDIAN = Math.log10(2), P99 = 2;

/** @param {number} nines */
function percentile(nines) {
  const decimals = Math.max(0, Math.ceil(nines) - 2) + (nines % 1 ? 1 : 0);
  return `${Number((100 * (1 - 10 ** -nines)).toFixed(decimals))}%`;
}

/** @param {{nines: number[], curves?: {name: string, values: number[]}[]}} plots */
export function distributionView({ nines, curves = [] }) {
  if (curves.length === 0) return noData;
  const samples = nines.map((n, index) => ({ nines: n, index })), scale = scaleBetween(0, Math.max(...nines));
  const series = Object.fromEntries(curves.map(({ name, values }) => [name, (/** @type {Percentile} */ p) => values[p.index]]));
  const charts = [{ title: "Duration", format: duration, logarithmicFrom: 0.01, series }];
  const dimension = overPoints("Percentile", (/** @type {Percentile} */ p) => p.nines);
  const ticks = [0, MEDIAN, ...nines.filter((n) => n > 0 && Number.isInteger(n))];
  const axis = () => axisOf(ticks.map((n) => ({ x: scale.x(n), text: percentile(n) })));
  const choices = choicesOf(dimension.indexAt(samples, P99));
  return () => chartGroup(charts, { samples, dimension, scale, axis }, choices, (p) => percentile(p.nines));
}
