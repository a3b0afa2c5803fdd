// @ts-check
// The charts of a capacity search, over the number of participants.
import { overPoints, scaleBetween } from "../../../../node/web/page/ui/chartscales.js";
import { count, duration, percent } from "./format.js";
import { chartGroup, choicesOf, noData, roundAxis } from "./group.js";

/** @typedef {Record<"participants" | "latency_p50_ms" | "latency_p99_ms" | "loss" | "frame_rate" | "height", number>} Step */

/** Keeps the dots of the last step clear of the edge. */
const MARGIN = 1.03;

/**
 * @param {Step[]} steps
 * @returns {import("../../../../node/web/page/ui/chart.js").Chart<Step>[]}
 */
function chartsOf(steps) {
  /** @type {(field: keyof Step) => (step: Step) => number} */
  const shareOfBest = (field) => (step) => 100 * (step[field] / Math.max(1, ...steps.map((other) => other[field])));
  return [{
    title: "Latency", format: duration, logarithmicFrom: 0.1, dots: true,
    series: { median: (step) => step.latency_p50_ms, p99: (step) => step.latency_p99_ms },
  }, {
    title: "Packet loss", format: percent, floor: 0.1, dots: true, series: { lost: (step) => 100 * step.loss },
  }, {
    title: "Video quality", format: percent, steps: 4, dots: true, note: () => "relative to the best step",
    series: { "frame rate": shareOfBest("frame_rate"), "resolution": shareOfBest("height") },
  }];
}

/** @param {{participants: number, failed_at: number, steps: Step[] | null}} report a capacity.Report */
export function capacityView({ participants, failed_at, steps }) {
  if (!steps?.length) return noData;
  const scale = scaleBetween(0, MARGIN * Math.max(1, steps[steps.length - 1].participants));
  const dimension = overPoints("Participants", (/** @type {Step} */ step) => step.participants);
  const bands = failed_at ? [{ from: participants, to: scale.to }] : [];
  const axis = () => roundAxis(scale, 1, (n) => (n === 0 ? "0 participants" : count(n)));
  const charts = chartsOf(steps), choices = choicesOf(dimension.indexAt(steps, participants));
  return () => chartGroup(charts, { samples: steps, dimension, scale, bands, axis }, choices, (step) => `${count(step.participants)} participants`);
}
