// @ts-check
// A group of charts with one cursor, and the controls that operate it by keyboard.
import { Store } from "../../../../node/web/page/state/store.js";
import { axisOf, cursorSlider, figure, readings } from "../../../../node/web/page/ui/chart.js";
import { h } from "../../../../node/web/page/ui/elements.js";

/** @import { Chart, Plotted } from "../../../../node/web/page/ui/chart.js" */
/** @import { Scale } from "../../../../node/web/page/ui/chartscales.js" */
/** @import { Child } from "../../../../node/web/page/ui/elements.js" */

export const noData = () => h("p", { class: "soft" }, "Nothing was measured.");

/**
 * An axis with a label at each multiple of a round step.
 * @param {Scale} scale
 * @param {number} unit the shortest step, in the unit of the scale
 * @param {(at: number) => string} format
 */
export function roundAxis({ from, to, x }, unit, format) {
  const maxLabels = 6; // as many as fit on a phone
  const least = Math.max((to - from) / (maxLabels - 1), unit), power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10), ticks = [];
  for (let at = Math.ceil(from / step) * step; at <= to; at += step) ticks.push({ x: x(at), text: format(at) });
  return axisOf(ticks);
}

/**
 * Returns the store of what the reader has chosen in a group.
 * @param {number} cursor the index of a sample
 */
export const choicesOf = (cursor) => new Store({ cursor, hidden: /** @type {string[]} */ ([]) });

/**
 * @template S
 * @param {Chart<S>[]} charts
 * @param {Omit<Plotted<S>, "cursor" | "moveCursor">} drawn
 * @param {ReturnType<typeof choicesOf>} choices
 * @param {(sample: S) => string} describe says where the cursor is
 * @param {Child} [controls]
 */
export function chartGroup(charts, drawn, choices, describe, controls) {
  const { cursor, hidden } = choices.state, sample = drawn.samples[cursor], position = describe(sample);
  /** @type {Plotted<S>} */
  const plotted = {
    ...drawn, cursor, hidden,
    moveCursor: (index) => choices.set({ cursor: index }),
    toggle: (name) => choices.set({ hidden: hidden.includes(name) ? hidden.filter((other) => other !== name) : [...hidden, name] }),
  };
  const values = charts.map((chart) => `${chart.title}: ${readings(chart, sample).map((r) => `${r.name} ${r.value}`).join(", ")}`);
  return [
    h("div", { class: "toolbar" },
      h("b", {}, `At ${position}`),
      cursorSlider(plotted, [position, ...values].join(". "), `cursor-${drawn.dimension.name.toLowerCase()}`), controls),
    h("div", { class: "charts" }, charts.map((chart) => figure(chart, plotted))),
  ];
}
