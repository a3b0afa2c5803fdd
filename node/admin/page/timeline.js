// A time axis, and the bar that shows a session's quality along it. Positions are percentages, so nothing is measured.
import { el } from "./dom.js";
import { number } from "./text.js";
import { causeText, dateTime, GRADES, timeOfDay } from "./widgets.js";

/** @typedef {{from: number, to: number, x: (ms: number | string) => number}} Scale x maps a time to 0..100 */

/**
 * Returns the scale that covers some sessions.
 * @param {object[]} sessions
 * @returns {Scale}
 */
export function scaleOf(sessions) {
  const from = Math.min(...sessions.map((s) => number(s.start_ms)));
  const to = Math.max(from + 1000, ...sessions.map((s) => number(s.end_ms)));
  return { from, to, x: (ms) => Math.round(Math.min(Math.max((number(ms) - from) / (to - from), 0), 1) * 10_000) / 100 };
}

const DAY_MS = 86_400_000;

/**
 * @param {Scale} scale
 * @param {number} intervals the number of gaps between labels
 * @returns {object}
 */
export function timeAxis({ from, to }, intervals) {
  const format = to - from > DAY_MS ? dateTime : timeOfDay;
  return el("svg", { class: "axis", role: "img", "aria-label": `${format(from)} to ${format(to)}` }, Array.from({ length: intervals + 1 }, (_, i) =>
    el("text", { x: `${100 * i / intervals}%`, y: 14, class: i === 0 ? "start" : i === intervals ? "end" : "inner" }, format(from + (to - from) * i / intervals))));
}

/** Worse quality is taller, so that it can be read without colour. In percent of the bar's height. */
const HEIGHTS = { UNRATED: 8, GOOD: 25, FAIR: 55, POOR: 90, FAILED: 8 };
/** Keeps a few poor seconds of a long meeting visible. In percent of the axis. */
const MIN_WIDTH = 0.3;

function block(grade, left, right, title) {
  const height = HEIGHTS[grade], width = Math.max(right - left, MIN_WIDTH);
  return el("rect", { "data-grade": grade, x: `${left}%`, width: `${width}%`, y: `${50 - height / 2}%`, height: `${height}%` }, title && el("title", null, title));
}

const cross = (x, title) => el("text", { "data-grade": "FAILED", x: `${x}%`, y: "50%" }, "✕", title && el("title", null, title));

/**
 * Returns the SVG elements of one session, for an <svg class="bar">.
 * @param {object} session
 * @param {Scale} scale
 * @returns {unknown[]}
 */
export function qualityBlocks({ start_ms, end_ms, join_failure, timeline = [] }, { x }) {
  if (join_failure && timeline.length === 0) return [block("FAILED", x(start_ms), x(end_ms)), cross(x(end_ms), join_failure)];
  const spans = timeline.map((span) => ({ quality: "GOOD", ...span })).sort((a, b) => HEIGHTS[a.quality] - HEIGHTS[b.quality]); // the worst on top
  return [
    block("UNRATED", x(start_ms), x(end_ms)),
    spans.map((s) => block(s.quality, x(s.start_ms), x(s.end_ms), `${GRADES[s.quality]}, ${timeOfDay(s.start_ms)} to ${timeOfDay(s.end_ms)}. ${causeText(s)}`)),
  ];
}

/** @returns {object} */
export const qualityLegend = () => el("ul", { class: "legend" },
  Object.entries({ GOOD: "Good", FAIR: "Fair", POOR: "Poor", FAILED: "Failed join", UNRATED: "Not rated" }).map(([grade, name]) =>
    el("li", null, el("svg", { class: "bar", "aria-hidden": "true" }, grade === "FAILED" ? cross(50) : block(grade, 0, 100)), name)));
