// @ts-check
// The overview's charts of the last hour.
import { sampleIndexAt, startOf } from "../../../web/page/state/intervals.js";
import { cursorSlider, figure } from "../../../web/page/ui/chart.js";
import { overTime } from "../../../web/page/ui/chartscales.js";
import { h } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { count, number } from "../state/text.js";
import { scaleOf, timeAxis } from "./timeline.js";
import { timeOfDay } from "./widgets.js";

/** @import { Chart, Plotted } from "../../../web/page/ui/chart.js" */
/** @import { Series } from "../../../web/page/ui/chartscales.js" */
/** @import { ClusterLoad, TrendSample } from "../client/types.js" */

/** In ms: the period that a node keeps. */
const PERIOD = 3_600_000;

/** @type {(field: keyof ClusterLoad, factor?: number) => Series<TrendSample>} */
const ofLoad = (field, factor = 1) => ({ load }) => load && number(load[field]) * factor;

/** @param {number} value */
const grouped = (value) => value.toLocaleString("en");

/** @param {number} bits per second */
const bandwidth = (bits) => (bits < 1e9
  ? `${Number((bits / 1e6).toFixed(bits < 1e7 ? 1 : 0))} Mbit/s` : `${Number((bits / 1e9).toFixed(1))} Gbit/s`);

/** @param {TrendSample[]} samples */
const failedJoins = (samples) =>
  samples.reduce((sum, s) => sum + number(s.refused_joins) + number(s.unconnected_joins), 0);

/** @type {Chart<TrendSample>[]} */
const CHARTS = [
  { title: "Participants", format: grouped, floor: 4, series: { Connected: ofLoad("participants") } },
  { title: "Rooms", format: grouped, floor: 4, series: { Open: ofLoad("rooms") } },
  { title: "Bandwidth", format: bandwidth, floor: 2e6, series: { Out: ofLoad("bits_out"), In: ofLoad("bits_in") } },
  {
    title: "CPU", format: (v) => `${Math.round(v)} %`,
    series: { "Mean": ofLoad("mean_cpu", 100), "Busiest node": ofLoad("max_cpu", 100) },
  },
  {
    title: "Failed joins", format: grouped, floor: 4, note: (_, all) => `${grouped(failedJoins(all))} in all`,
    series: { "Refused": (s) => number(s.refused_joins), "No media": (s) => number(s.unconnected_joins) },
  },
];

/** @param {import("../state/overview.js").Overview} overview */
export function trendSection(overview) {
  const { trends: { samples = [], unreachable = [] } = {}, trendTime = Infinity } = overview.state;
  if (samples.length === 0) return null;
  const last = samples.length - 1, now = number(samples[last].time_ms), cursor = sampleIndexAt(samples, trendTime);
  const scale = scaleOf([{ start_ms: now - PERIOD, end_ms: now }]);
  /** @type {Plotted<TrendSample>} */
  const plotted = {
    samples, cursor, scale, dimension: overTime(),
    moveCursor: (i) => overview.set({ trendTime: i === last ? undefined : startOf(samples[i]) }),
    axis: () => timeAxis(scale, 2, (ms) => timeOfDay(ms).slice(0, "00:00".length)),
  };
  const time = timeOfDay(samples[cursor].time_ms);
  return h("section", {
    id: "trends", "aria-labelledby": "trends-title", onmouseleave: () => overview.set({ trendTime: undefined }),
  },
  box("toolbar",
    h("h2", { id: "trends-title", class: "reading" }, "Last hour ", h("small", {}, `values at ${time}`)),
    cursorSlider(plotted, time)),
  box("charts", CHARTS.map((chart) => figure(chart, plotted))),
  unreachable.length > 0 &&
    h("p", { class: "small" }, `The failed joins of ${count(unreachable.length, "node")} could not be read.`));
}
