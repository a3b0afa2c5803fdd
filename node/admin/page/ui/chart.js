// @ts-check
// A chart of samples over time. Charts share a cursor, which follows the pointer or a slider, and each legend shows the
// values at the cursor.
import { h, memo } from "../../../web/page/ui/elements.js";
import { sampleIndexAt, startOf } from "../state/sessions.js";
import { number } from "../state/text.js";
import { timeAxis } from "./timeline.js";

/** @import { Int64, Interval } from "../client/types.js" */
/** @import { Scale } from "./timeline.js" */

/**
 * @template S
 * @typedef {(sample: S) => number | undefined} Series undefined where its value is unknown
 */

/**
 * @template S
 * @typedef {object} Chart
 * @property {string} title
 * @property {(value: number) => string} format
 * @property {Record<string, Series<S>>} series
 * @property {number} [floor] the lowest top of the value axis, so that noise does not fill it
 * @property {number} [steps] the number of gaps between grid lines
 * @property {(sample: S, all: S[]) => string | undefined} [note]
 */

/**
 * @template S
 * @typedef {object} Plotted what the charts of one view share
 * @property {S[]} samples at least one, oldest first
 * @property {Scale} scale
 * @property {number} cursor the index of a sample
 * @property {(cursor: number) => void} moveCursor
 * @property {{start_ms: Int64, end_ms: Int64}[]} [bands] periods to mark
 * @property {(ms: Int64) => string} [formatTime]
 */

/** Samples that are further apart than this are not connected, in ms. */
const GAP_LIMIT = 1000;

/**
 * Rounds up to a number whose half is also round.
 * @param {number} value
 */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 3, 4, 6, 8].find((factor) => factor * power >= value) ?? 10);
}

/**
 * Returns the SVG path of a series in a box of 100 by 100. A sample describes an interval, so the line has steps. It is
 * interrupted where the value is unknown or no sample was taken.
 * @template {Interval} S
 * @param {S[]} samples
 * @param {Series<S>} valueOf
 * @param {Scale} scale
 * @param {number} top the value at the top of the box
 */
export function stepPath(samples, valueOf, { x }, top) {
  let path = "", end = -Infinity;
  for (const sample of samples) {
    const value = valueOf(sample);
    if (value === undefined) continue;
    const y = Number((100 - 100 * value / top).toFixed(1));
    path += `${startOf(sample) - end > GAP_LIMIT ? `M${x(startOf(sample))} ` : "V"}${y}H${x(sample.time_ms)}`;
    end = number(sample.time_ms);
  }
  return path;
}

/**
 * The parts of a chart that do not depend on the cursor.
 * @template {Interval} S
 * @param {Chart<S>} chart
 * @param {Plotted<S>} plotted
 */
function plot({ format, floor = 100, steps = 2, series }, { samples, scale, bands = [] }) {
  const lines = Object.values(series), { x } = scale;
  const top = roundUp(samples.reduce((max, s) => Math.max(max, ...lines.map((valueOf) => valueOf(s) ?? 0)), floor));
  const paths = lines.map((valueOf) => stepPath(samples, valueOf, scale, top));
  return h("g", {},
    bands.map(({ start_ms, end_ms }) =>
      h("rect", { class: "band", x: `${x(start_ms)}%`, width: `${x(end_ms) - x(start_ms)}%`, height: "100%" })),
    Array.from({ length: steps + 1 }, (_, i) => {
      const y = `${100 - 100 * i / steps}%`;
      return [
        h("line", { class: "grid", x2: "100%", y1: y, y2: y }),
        h("text", { class: "end", x: -8, y }, format(top * i / steps)),
      ];
    }),
    h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
      paths.map((d, i) => h("path", { class: `series-${i}`, d }))),
    !paths.some(Boolean) && h("text", { x: "50%", y: "20%" }, "No data"));
}

/**
 * @template S
 * @param {Chart<S>} chart
 * @param {S} sample
 */
const legend = ({ series, format }, sample) =>
  h("ul", { class: "legend" }, Object.entries(series).map(([name, valueOf], i) => {
    const value = valueOf(sample);
    return h("li", {}, h("svg", { "aria-hidden": true }, h("path", { class: `series-${i}`, d: "M0 8H20" })),
      `${name} `, h("strong", {}, value === undefined ? "–" : format(value)));
  }));

/**
 * An image over the time axis, with the cursor.
 * @template {Interval} S
 * @param {string} className
 * @param {string} label
 * @param {Plotted<S>} plotted
 * @param {() => import("../../../web/page/ui/elements.js").View} content depends only on the samples
 */
export function cursorImage(className, label, { samples, scale, cursor, moveCursor }, content) {
  const x = `${scale.x(startOf(samples[cursor]) + number(samples[cursor].duration_ms) / 2)}%`;
  /** @param {{currentTarget: Element, clientX: number}} event */
  function onpointermove({ currentTarget, clientX }) {
    const { left, width } = currentTarget.getBoundingClientRect();
    const index = sampleIndexAt(samples, scale.from + (scale.to - scale.from) * (clientX - left) / width);
    if (index !== cursor) moveCursor(index);
  }
  return h("svg", { class: className, role: "img", "aria-label": label, onpointermove },
    memo("content", [samples], content), h("line", { class: "cursor", x1: x, x2: x, y2: "100%" }));
}

/**
 * @template S
 * @param {Plotted<S>} plotted
 * @param {string} reading what a screen reader says at the cursor
 */
export const cursorSlider = ({ samples, cursor, moveCursor }, reading) => h("label", {}, "Time", h("input", {
  id: "cursor", type: "range", min: 0, max: samples.length - 1, value: cursor, "aria-valuetext": reading,
  oninput: (event) => moveCursor(event.target.valueAsNumber),
}));

/**
 * @template {Interval} S
 * @param {Chart<S>} chart
 * @param {Plotted<S>} plotted
 */
export function figure(chart, plotted) {
  const { samples, cursor, scale, formatTime } = plotted, sample = samples[cursor];
  return h("figure", {},
    h("figcaption", {},
      h("h3", {}, chart.title, " ", h("small", {}, chart.note?.(sample, samples))), legend(chart, sample)),
    h("div", {},
      cursorImage("plot", `${chart.title} over time`, plotted, () => plot(chart, plotted)),
      memo("axis", [samples], () => timeAxis(scale, 2, formatTime))));
}
