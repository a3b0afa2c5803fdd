// @ts-check
// The charts of one session. They share a cursor, which follows the pointer or a slider, and each legend shows the
// values at the cursor.
import { h, memo } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { causeText, sampleIndexAt, startOf } from "../state/sessions.js";
import { number } from "../state/text.js";
import { qualityBlocks, scaleOf, timeAxis } from "./timeline.js";
import { badge, timeOfDay } from "./widgets.js";

/** @import { Measurement, Sample, Session } from "../client/types.js" */
/** @import { Scale } from "./timeline.js" */

/**
 * @typedef {(sample: Sample) => number | undefined} Series undefined where its value is unknown
 *
 * @typedef {object} Chart
 * @property {string} title
 * @property {(value: number) => string} format
 * @property {Record<string, Series>} series
 * @property {number} [floor] the lowest top of the value axis, so that a healthy session's noise does not fill it
 * @property {number} [steps] the number of gaps between grid lines
 * @property {(sample: Sample) => string | undefined} [note]
 */

/** @type {Record<string, Chart["format"]>} */
const FORMATS = {
  ms: (v) => `${v} ms`,
  percent: (v) => `${v} %`,
  permille: (v) => `${v / 10} %`,
  kbps: (v) => (v < 1000 ? `${v} kbit/s` : `${Number((v / 1000).toFixed(1))} Mbit/s`),
  layer: (v) => ["none", "low", "medium", "high"][Math.min(v, 3)],
};

/** @type {(field: Measurement) => Series} */
const always = (field) => (sample) => sample[field] ?? 0;
/** @type {(field: Measurement) => Series} */
const ifKnown = (field) => (sample) => sample[field];
/** @type {(field: Measurement) => Series} */
const ofLink = (field) => (sample) => (sample.link_peer ? sample[field] ?? 0 : undefined);

/** @type {Chart[]} */
const CHARTS = [{
  title: "Packet loss", format: FORMATS.permille,
  series: { Uplink: always("up_loss_permille"), Downlink: always("down_loss_permille") },
}, {
  title: "Round-trip time", format: FORMATS.ms,
  series: { "Client": ifKnown("rtt_ms"), "Link between nodes": ifKnown("link_rtt_ms") },
}, {
  title: "Bitrate", format: FORMATS.kbps,
  series: { Uplink: always("up_kbps"), Downlink: always("down_kbps"), Estimate: ifKnown("estimate_kbps") },
}, {
  title: "Video layer", format: FORMATS.layer, floor: 3, steps: 3,
  series: { Sent: (s) => s.layer_wanted && (s.layer_sent ?? 0), Wanted: ifKnown("layer_wanted") },
}, {
  title: "Speakers", format: FORMATS.permille,
  series: {
    "Uplink loss": always("speaker_loss_permille"),
    "Uplink congestion": (s) => 10 * number(s.speaker_congested_percent),
    "Audio lost": always("audio_gap_permille"),
  },
}, {
  title: "Link between nodes", format: FORMATS.permille,
  note: (s) => s.link_peer && `from ${s.link_peer}${s.link_down ? ", down" : ""}`,
  series: {
    Lost: ofLink("link_loss_permille"),
    Retransmitted: ofLink("link_repaired_permille"),
    Shed: ofLink("link_shed_permille"),
  },
}, {
  title: "Uplink congestion", format: FORMATS.percent,
  series: { "Time with a standing queue": always("up_congested_percent") },
}, {
  title: "Node load", format: FORMATS.percent,
  note: (s) => `shed level ${s.node_shed_level ?? 0}, longest stall ${s.node_stall_ms ?? 0} ms`,
  series: { CPU: always("node_cpu_percent") },
}];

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
 * @param {Sample[]} samples
 * @param {Series} valueOf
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
 * @param {Chart} chart
 * @param {Session} session
 * @param {Sample[]} samples
 * @param {Scale} scale
 */
function plot({ format, floor = 100, steps = 2, series }, { timeline = [] }, samples, scale) {
  const lines = Object.values(series), { x } = scale;
  const top = roundUp(samples.reduce((max, s) => Math.max(max, ...lines.map((valueOf) => valueOf(s) ?? 0)), floor));
  const paths = lines.map((valueOf) => stepPath(samples, valueOf, scale, top));
  return h("g", {},
    timeline.filter(({ quality }) => quality === "POOR").map(({ start_ms, end_ms }) =>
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
    !paths.some(Boolean) && h("text", { x: "50%", y: "20%" }, "No data in this session"));
}

/**
 * @param {Chart} chart
 * @param {Sample} sample
 */
const legend = ({ series, format }, sample) =>
  h("ul", { class: "legend" }, Object.entries(series).map(([name, valueOf], i) => {
    const value = valueOf(sample);
    return h("li", {}, h("svg", { "aria-hidden": true }, h("path", { class: `series-${i}`, d: "M0 8H20" })),
      `${name} `, h("strong", {}, value === undefined ? "–" : format(value)));
  }));

/**
 * @param {Session} session
 * @param {Sample[]} samples at least one, oldest first
 * @param {number} cursor the index of a sample
 * @param {(cursor: number) => void} moveCursor
 */
export function charts(session, samples, cursor, moveCursor) {
  const scale = scaleOf([session]), sample = samples[cursor], time = timeOfDay(sample.time_ms);
  const x = `${scale.x(startOf(sample) + number(sample.duration_ms) / 2)}%`;
  const line = h("line", { class: "cursor", x1: x, x2: x, y2: "100%" });
  /** @param {{currentTarget: Element, clientX: number}} event */
  function onpointermove({ currentTarget, clientX }) {
    const { left, width } = currentTarget.getBoundingClientRect();
    const index = sampleIndexAt(samples, scale.from + (scale.to - scale.from) * (clientX - left) / width);
    if (index !== cursor) moveCursor(index);
  }
  /** @param {Chart} chart */
  const figure = (chart) => h("figure", {},
    h("figcaption", {}, h("h3", {}, chart.title, " ", h("small", {}, chart.note?.(sample))), legend(chart, sample)),
    h("div", {},
      h("svg", { class: "plot", role: "img", "aria-label": `${chart.title} over time`, onpointermove },
        memo("plot", [samples], () => plot(chart, session, samples, scale)), line),
      memo("axis", [session], () => timeAxis(scale, 2))));
  return h("section", { key: "charts" },
    box("toolbar",
      h("h2", { class: "reading" }, `At ${time} `, badge(sample.quality), " ", h("small", {}, causeText(sample))),
      h("label", {}, "Time", h("input", {
        id: "cursor", type: "range", min: 0, max: samples.length - 1, value: cursor,
        "aria-valuetext": `${time} ${sample.quality ?? "GOOD"} ${causeText(sample)}`,
        oninput: (event) => moveCursor(event.target.valueAsNumber),
      }))),
    h("svg", { class: "bar", role: "img", "aria-label": "Quality over time", onpointermove },
      memo("blocks", [session], () => h("g", {}, qualityBlocks(session, scale))), line),
    timeAxis(scale, 4),
    box("charts", CHARTS.map(figure)));
}
