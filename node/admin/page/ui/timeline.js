// @ts-check
// A time axis, and the bar that shows a session's quality along it.
import { axisOf } from "../../../web/page/ui/chart.js";
import { scaleBetween } from "../../../web/page/ui/chartscales.js";
import { h } from "../../../web/page/ui/elements.js";
import { GRADES, causeText } from "../state/sessions.js";
import { number } from "../state/text.js";
import { dateTime, timeOfDay } from "./widgets.js";

/** @import { Grade, Int64, Session } from "../client/types.js" */

/** @typedef {import("../../../web/page/ui/chartscales.js").Scale} Scale */

const DAY_MS = 86_400_000;
/** Worse quality is taller, so that it can be read without colour. In percent of the bar's height. */
const HEIGHTS = { UNRATED: 8, GOOD: 25, FAIR: 55, POOR: 90, FAILED: 8 };
/** Keeps a few poor seconds of a long meeting visible. In percent of the axis. */
const MIN_WIDTH = 0.3;
/** @type {[Grade, string][]} */
const LEGEND = [
  ["GOOD", "Good"], ["FAIR", "Fair"], ["POOR", "Poor"], ["FAILED", "Failed join"], ["UNRATED", "Not rated"],
];

/**
 * Returns the scale that covers some sessions.
 * @param {{start_ms: Int64, end_ms: Int64}[]} sessions
 * @returns {Scale}
 */
export function scaleOf(sessions) {
  const from = Math.min(...sessions.map((s) => number(s.start_ms)));
  return scaleBetween(from, Math.max(from + 1000, ...sessions.map((s) => number(s.end_ms))));
}

/**
 * @param {Scale} scale
 * @param {number} intervals the number of gaps between labels
 * @param {(ms: Int64) => string} format
 */
export function timeAxis({ from, to }, intervals, format = to - from > DAY_MS ? dateTime : timeOfDay) {
  return axisOf(Array.from({ length: intervals + 1 }, (_, i) =>
    ({ x: 100 * i / intervals, text: format(from + (to - from) * i / intervals) })));
}

/**
 * @param {Grade} grade
 * @param {number} left in percent, like right
 * @param {number} right
 * @param {string} [title]
 */
function block(grade, left, right, title) {
  const height = HEIGHTS[grade], width = Math.max(right - left, MIN_WIDTH);
  return h("rect", {
    "data-grade": grade, x: `${left}%`, width: `${width}%`, y: `${50 - height / 2}%`, height: `${height}%`,
  }, title && h("title", {}, title));
}

/**
 * @param {number} x in percent
 * @param {string} [title]
 */
const cross = (x, title) =>
  h("text", { "data-grade": "FAILED", x: `${x}%`, y: "50%" }, "✕", title && h("title", {}, title));

/**
 * Returns the SVG elements of one session, for an <svg class="bar">.
 * @param {Session} session
 * @param {Scale} scale
 */
export function qualityBlocks({ start_ms, end_ms, join_failure, verdict, timeline = [] }, { x }) {
  if (join_failure && timeline.length === 0) {
    return [block("FAILED", x(start_ms), x(end_ms)), cross(x(end_ms), verdict?.text)];
  }
  // The worst span is drawn last, and so on top.
  const spans = timeline.map((span) => ({ ...span, quality: span.quality ?? "GOOD" }))
    .sort((a, b) => HEIGHTS[a.quality] - HEIGHTS[b.quality]);
  return [
    block("UNRATED", x(start_ms), x(end_ms)),
    spans.map((s) => block(s.quality, x(s.start_ms), x(s.end_ms),
      `${GRADES[s.quality]}, ${timeOfDay(s.start_ms)} to ${timeOfDay(s.end_ms)}. ${causeText(s)}`)),
  ];
}

export const qualityLegend = () => h("ul", { class: "legend" }, LEGEND.map(([grade, name]) => h("li", {},
  h("svg", { class: "bar", "aria-hidden": true }, grade === "FAILED" ? cross(50) : block(grade, 0, 100)), name)));
