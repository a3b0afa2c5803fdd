// @ts-check
// The charts of each second of a run, into which the reader can zoom.
import { endOf, startOf } from "../../../../node/web/page/state/intervals.js";
import { Store } from "../../../../node/web/page/state/store.js";
import { overTime, scaleBetween } from "../../../../node/web/page/ui/chartscales.js";
import { h } from "../../../../node/web/page/ui/elements.js";
import { count, duration } from "./format.js";
import { chartGroup, choicesOf, noData, roundAxis } from "./group.js";

/** @import { Chart, Mark } from "../../../../node/web/page/ui/chart.js" */

/**
 * @typedef {{time_ms: number, duration_ms: number} & Partial<Record<"p50" | "p95" | "p99", number>> &
 *   Record<"received" | "lost" | "participants" | "frozen", number>} Second plotSecond in plots.go
 */

/** @type {Chart<Second>[]} */
const CHARTS = [
  { title: "Latency", format: duration, floor: 1, steps: 4, series: { median: (s) => s.p50, p95: (s) => s.p95, p99: (s) => s.p99 } },
  { title: "Packets", id: "packets", format: count, floor: 4, series: { received: (s) => s.received, lost: (s) => s.lost } },
  {
    title: "Participants", id: "participants", format: count, floor: 4,
    series: { "connected": (s) => s.participants, "frozen videos": (s) => s.frozen },
  },
];

/** @param {number} ms since the start of the run */
const elapsed = (ms) => `${ms / 1000} s`;

/** @param {{seconds?: Second[], marks?: Mark[]}} plots */
export function timelineView({ seconds = [], marks = [] }) {
  if (seconds.length === 0) return noData;
  const choices = choicesOf(seconds.length - 1);
  // The cursor and the anchor of a drag are indexes into shown.
  const zoom = new Store({ shown: seconds, anchor: /** @type {number | undefined} */ (undefined) });
  const inRun = (/** @type {number} */ index) => seconds.indexOf(zoom.state.shown[index]);

  /**
   * Shows a part of the run that contains the cursor. A part that extends beyond the run is moved into it.
   * @param {number} first an index into seconds
   * @param {number} length
   */
  function show(first, length) {
    const start = Math.max(Math.min(first, seconds.length - length), 0);
    choices.set({ cursor: inRun(choices.state.cursor) - start });
    zoom.set({ shown: seconds.slice(start, start + length), anchor: undefined });
  }

  /** @param {number} factor by which the shown period grows, around the cursor */
  function resize(factor) {
    const length = Math.ceil(zoom.state.shown.length * factor);
    show(inRun(choices.state.cursor) - Math.floor(length / 2), length);
  }

  const showAll = () => show(0, seconds.length);
  const plotOf = (/** @type {Event} */ { target }) => target instanceof Element && target.closest(".plot");

  /** @param {PointerEvent} event */
  function onpointerdown(event) {
    const plot = plotOf(event);
    if (!plot || event.pointerType !== "mouse" || event.button !== 0) return; // a finger scrolls the page
    plot.setPointerCapture(event.pointerId);
    zoom.set({ anchor: choices.state.cursor });
  }

  function onpointerup() {
    const { cursor } = choices.state, { anchor = cursor } = zoom.state;
    if (anchor === cursor) zoom.set({ anchor: undefined });
    else show(inRun(Math.min(anchor, cursor)), Math.abs(anchor - cursor) + 1);
  }

  /** @param {Second} second */
  const describe = (second) => [
    elapsed(startOf(second)), ...marks.filter(({ at }) => at >= startOf(second) && at < endOf(second)).map(({ text }) => text),
  ].join(", ");

  return () => {
    const { shown, anchor } = zoom.state, scale = scaleBetween(startOf(shown[0]), endOf(shown[shown.length - 1]));
    const axis = () => roundAxis(scale, 1000, elapsed);
    return h("div", { onpointerdown, onpointerup, ondblclick: (event) => plotOf(event) && showAll() },
      chartGroup(CHARTS, { samples: shown, dimension: overTime(), scale, axis, marks, anchor }, choices, describe, h("span", {},
        h("button", { onclick: () => resize(1 / 2) }, "Zoom in"),
        h("button", { onclick: () => resize(2) }, "Zoom out"),
        h("button", { onclick: showAll }, "Show all"))));
  };
}
