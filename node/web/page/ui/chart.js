// @ts-check
// The line charts of the console and the load report, styled by chart.css. Charts share a cursor, which follows the
// pointer or a slider, and each legend shows the values at the cursor.
import { linearValues, logarithmicValues } from "./chartscales.js";
import { h, memo } from "./elements.js";

/** @import { Dimension, Scale, Series } from "./chartscales.js" */
/** @import { View } from "./elements.js" */

/**
 * @template S
 * @typedef {object} Chart
 * @property {string} title
 * @property {string} [id]
 * @property {(value: number) => string} format
 * @property {Record<string, Series<S>>} series
 * @property {number} [floor] the lowest top of the value axis, so that noise does not fill it
 * @property {number} [steps] the number of gaps between grid lines
 * @property {number} [logarithmicFrom] makes the value axis logarithmic, and is the lowest value that it tells from 0
 * @property {boolean} [dots] marks each sample
 * @property {(sample: S, all: S[]) => string | undefined} [note]
 */

/** @typedef {{at: number, text: string, quiet?: boolean}} Mark an event, which is drawn as a vertical line */

/**
 * What the charts of one view share. The lines and the axis are only redrawn when samples or hidden is replaced.
 * @template S
 * @typedef {object} Plotted
 * @property {S[]} samples at least one, from left to right
 * @property {Dimension<S>} dimension
 * @property {Scale} scale
 * @property {() => View} axis
 * @property {number} cursor the index of a sample
 * @property {(cursor: number) => void} moveCursor
 * @property {number} [anchor] the index of the sample from which a selection extends to the cursor
 * @property {{from: string | number, to: string | number}[]} [bands] ranges to shade
 * @property {Mark[]} [marks]
 * @property {string[]} [hidden] the names of series
 * @property {(name: string) => void} [toggle] gives each series a checkbox, which hides or shows it
 */

/** The labels of neighbouring marks take turns in this many rows, which are MARK_ROW_HEIGHT px apart. */
const MARK_ROWS = 3, MARK_ROW_HEIGHT = 15;
/** Beyond this position, in percent, a label stands to the left of its mark, so that it stays within the chart. */
const MARK_FLIP = 70;

/**
 * @template S
 * @param {Chart<S>} chart
 * @param {number[]} values
 */
function valueScale({ floor = 100, steps = 2, logarithmicFrom: least }, values) {
  const max = values.reduce((a, b) => Math.max(a, b), least ?? floor);
  if (least === undefined) return linearValues(max, steps);
  return logarithmicValues(Math.max(values.reduce((a, b) => Math.min(a, b), max), least), max);
}

/**
 * @param {Mark[]} marks
 * @param {Scale} scale
 */
const markLines = (marks, { from, to, x }) => marks.filter(({ at }) => at >= from && at <= to).map(({ at, text, quiet }, i) => {
  const left = `${x(at)}%`, flipped = x(at) > MARK_FLIP;
  return h("g", { class: ["mark", quiet && "quiet"] },
    h("line", { x1: left, x2: left, y2: "100%" }),
    h("text", { class: flipped ? "end" : "start", x: left, dx: flipped ? -4 : 4, y: MARK_ROW_HEIGHT * (i % MARK_ROWS + 0.6) }, text));
});

/**
 * The parts of a chart that do not depend on the cursor.
 * @template S
 * @param {Chart<S>} chart
 * @param {Plotted<S>} plotted
 */
function plot(chart, { samples, dimension, scale, bands = [], marks = [], hidden = [] }) {
  /** @type {Series<S>[]} */
  const lines = Object.entries(chart.series).map(([name, valueOf]) => (hidden.includes(name) ? () => undefined : valueOf));
  const values = valueScale(chart, lines.flatMap((valueOf) => samples.flatMap((sample) => valueOf(sample) ?? [])));
  const paths = lines.map((valueOf) => dimension.path(samples, valueOf, scale, values)), { x } = scale;
  return h("g", {},
    bands.map(({ from, to }) => h("rect", { class: "band", x: `${x(from)}%`, width: `${x(to) - x(from)}%`, height: "100%" })),
    values.grid.map((value, i, { length }) => {
      const y = `${100 - 100 * i / (length - 1)}%`;
      return [
        h("line", { class: "grid", x2: "100%", y1: y, y2: y }),
        h("text", { class: "end", x: -8, y }, chart.format(value)),
      ];
    }),
    h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
      paths.map((d, i) => h("path", { class: `series-${i}`, d }))),
    chart.dots && lines.map((valueOf, i) => samples.map((sample) => {
      const value = valueOf(sample);
      return value !== undefined &&
        h("circle", { class: `series-${i}`, cx: `${x(dimension.positionOf(sample))}%`, cy: `${values.y(value)}%`, r: 3 });
    })),
    markLines(marks, scale),
    !paths.some(Boolean) && h("text", { x: "50%", y: "20%" }, "No data"));
}

/**
 * Returns the name of each series, and its formatted value in a sample.
 * @template S
 * @param {Chart<S>} chart
 * @param {S} sample
 */
export const readings = ({ series, format }, sample) => Object.entries(series).map(([name, valueOf]) => {
  const value = valueOf(sample);
  return { name, value: value === undefined ? "–" : format(value) };
});

/**
 * @template S
 * @param {Chart<S>} chart
 * @param {Plotted<S>} plotted
 */
const legend = (chart, { samples, cursor, hidden, toggle }) =>
  h("ul", { class: "legend" }, readings(chart, samples[cursor]).map(({ name, value }, i) => {
    const label = [h("svg", { "aria-hidden": true }, h("path", { class: `series-${i}`, d: "M0 8H20" })), `${name} `];
    const checkbox = toggle && h("input", { type: "checkbox", checked: !hidden?.includes(name), onchange: () => toggle(name) });
    return h("li", {}, checkbox ? h("label", {}, checkbox, label) : label, h("strong", {}, value));
  }));

/**
 * An image along the horizontal axis, with the cursor.
 * @template S
 * @param {string} className
 * @param {string} label
 * @param {Plotted<S>} plotted
 * @param {() => View} content depends only on the samples and the hidden series
 */
export function cursorImage(className, label, { samples, dimension, scale, cursor, moveCursor, anchor, hidden }, content) {
  const [x, anchorX] = [cursor, anchor ?? cursor].map((index) => scale.x(dimension.positionOf(samples[index])));
  /** @param {{currentTarget: Element, clientX: number}} event */
  function onpointermove({ currentTarget, clientX }) {
    const { left, width } = currentTarget.getBoundingClientRect();
    const index = dimension.indexAt(samples, scale.from + (scale.to - scale.from) * (clientX - left) / width);
    if (index !== cursor) moveCursor(index);
  }
  return h("svg", { class: className, role: "img", "aria-label": label, onpointermove },
    memo("content", [samples, hidden], content),
    x !== anchorX &&
      h("rect", { class: "selection", x: `${Math.min(x, anchorX)}%`, width: `${Math.abs(x - anchorX)}%`, height: "100%" }),
    h("line", { class: "cursor", x1: `${x}%`, x2: `${x}%`, y2: "100%" }));
}

/**
 * @template S
 * @param {Plotted<S>} plotted
 * @param {string} reading what a screen reader says at the cursor
 * @param {string} id
 */
export const cursorSlider = ({ samples, dimension, cursor, moveCursor }, reading, id = "cursor") =>
  h("label", {}, dimension.name, h("input", {
    id, class: "cursor-slider", type: "range", min: 0, max: samples.length - 1, value: cursor, "aria-valuetext": reading,
    oninput: (event) => moveCursor(event.target.valueAsNumber),
  }));

/**
 * The labels of a horizontal axis.
 * @param {{x: number, text: string}[]} ticks at least one, from left to right; x is in percent
 */
export const axisOf = (ticks) =>
  h("svg", { class: "axis", role: "img", "aria-label": `${ticks[0].text} to ${ticks[ticks.length - 1].text}` },
    ticks.map(({ x, text }) => h("text", { x: `${x}%`, y: 14, class: x === 0 ? "start" : x === 100 ? "end" : "inner" }, text)));

/**
 * Draw it inside an element of the class "charts".
 * @template S
 * @param {Chart<S>} chart
 * @param {Plotted<S>} plotted
 */
export function figure(chart, plotted) {
  const { samples, cursor, dimension, axis } = plotted;
  return h("figure", { id: chart.id },
    h("figcaption", {},
      h("h3", {}, chart.title, " ", h("small", {}, chart.note?.(samples[cursor], samples))), legend(chart, plotted)),
    h("div", {},
      cursorImage("plot", `${chart.title} over ${dimension.name.toLowerCase()}`, plotted, () => plot(chart, plotted)),
      memo("axis", [samples], axis)));
}
