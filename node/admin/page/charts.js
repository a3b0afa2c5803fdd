// The charts of one session. They share a cursor, which follows the pointer or a slider, and each legend shows the values
// at the cursor.
import { el } from "./dom.js";
import { number } from "./text.js";
import { qualityBlocks, scaleOf, timeAxis } from "./timeline.js";
import { badge, causeText, timeOfDay } from "./widgets.js";

const ms = (v) => `${v} ms`;
const percent = (v) => `${v} %`;
const permille = (v) => `${v / 10} %`;
const kbps = (v) => (v < 1000 ? `${v} kbit/s` : `${Number((v / 1000).toFixed(1))} Mbit/s`);
const layer = (v) => ["none", "low", "medium", "high"][Math.min(v, 3)];
const ofLink = (field) => (sample) => sample.link_peer && (sample[field] ?? 0);

/**
 * A series returns undefined where its value is unknown. `floor` is the lowest top of the value axis, so that noise in a
 * healthy session does not fill a chart. `steps` is the number of gaps between grid lines.
 */
const CHARTS = [
  { title: "Packet loss", format: permille, floor: 100, series: { Uplink: (s) => s.up_loss_permille ?? 0, Downlink: (s) => s.down_loss_permille ?? 0 } },
  { title: "Round-trip time", format: ms, floor: 100, series: { "Client": (s) => s.rtt_ms, "Link between nodes": (s) => s.link_rtt_ms } },
  { title: "Bitrate", format: kbps, floor: 100, series: { "Uplink": (s) => s.up_kbps ?? 0, "Downlink": (s) => s.down_kbps ?? 0, "Estimate": (s) => s.estimate_kbps } },
  { title: "Video layer", format: layer, floor: 3, steps: 3, series: { Sent: (s) => s.layer_wanted && (s.layer_sent ?? 0), Wanted: (s) => s.layer_wanted } },
  {
    title: "Speakers", format: permille, floor: 100,
    series: {
      "Uplink loss": (s) => s.speaker_loss_permille ?? 0, "Uplink congestion": (s) => 10 * number(s.speaker_congested_percent), "Audio lost": (s) => s.audio_gap_permille ?? 0,
    },
  },
  {
    title: "Link between nodes", format: permille, floor: 100, note: (s) => s.link_peer && `from ${s.link_peer}${s.link_down ? ", down" : ""}`,
    series: { Lost: ofLink("link_loss_permille"), Retransmitted: ofLink("link_repaired_permille"), Shed: ofLink("link_shed_permille") },
  },
  { title: "Uplink congestion", format: percent, floor: 100, series: { "Time with a standing queue": (s) => s.up_congested_percent ?? 0 } },
  {
    title: "Node load", format: percent, floor: 100, note: (s) => `shed level ${s.node_shed_level ?? 0}, longest stall ${s.node_stall_ms ?? 0} ms`,
    series: { CPU: (s) => s.node_cpu_percent ?? 0 },
  },
];

/** Samples that are further apart than this are not connected, in ms. */
const GAP_LIMIT = 1000;

const startOf = (sample) => number(sample.time_ms) - number(sample.duration_ms);

/** Rounds up to a number whose half is also round. */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 3, 4, 6, 8, 10].find((factor) => factor * power >= value);
}

/**
 * Returns the SVG path of a series in a box of 100 by 100. A sample describes an interval, so the line has steps. It is
 * interrupted where the value is unknown or no sample was taken.
 * @param {object[]} samples
 * @param {(sample: object) => number | undefined} valueOf
 * @param {import("./timeline.js").Scale} scale
 * @param {number} top the value at the top of the box
 * @returns {string}
 */
export function stepPath(samples, valueOf, { x }, top) {
  let path = "", end = -Infinity;
  for (const sample of samples.filter((s) => valueOf(s) !== undefined)) {
    const y = Number((100 - 100 * valueOf(sample) / top).toFixed(1));
    path += `${startOf(sample) - end > GAP_LIMIT ? `M${x(startOf(sample))} ` : "V"}${y}H${x(sample.time_ms)}`;
    end = number(sample.time_ms);
  }
  return path;
}

/** Returns the parts of a chart that do not depend on the cursor. */
function plot({ format, floor, steps = 2, series }, { timeline = [] }, samples, scale) {
  const lines = Object.values(series), { x } = scale;
  const top = roundUp(samples.reduce((max, s) => Math.max(max, ...lines.map((valueOf) => valueOf(s) ?? 0)), floor));
  const paths = lines.map((valueOf) => stepPath(samples, valueOf, scale, top));
  return [
    timeline.filter((s) => s.quality === "POOR").map((s) => el("rect", { class: "band", x: `${x(s.start_ms)}%`, width: `${x(s.end_ms) - x(s.start_ms)}%`, height: "100%" })),
    Array.from({ length: steps + 1 }, (_, i) => {
      const y = `${100 - 100 * i / steps}%`;
      return [el("line", { class: "grid", x2: "100%", y1: y, y2: y }), el("text", { class: "end", x: -8, y }, format(top * i / steps))];
    }),
    el("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" }, paths.map((d, i) => el("path", { class: `series-${i}`, d }))),
    !paths.some(Boolean) && el("text", { x: "50%", y: "20%" }, "No data in this session"),
  ];
}

const legend = ({ series, format }, sample) => el("ul", { class: "legend" }, Object.entries(series).map(([name, valueOf], i) =>
  el("li", null, el("svg", { "aria-hidden": "true" }, el("path", { class: `series-${i}`, d: "M0 8H20" })),
    `${name} `, el("strong", null, valueOf(sample) === undefined ? "–" : format(valueOf(sample))))));

/**
 * Prepares the charts, with the cursor on the evidence for the verdict.
 * @param {object} session
 * @param {object[]} samples at least one, oldest first
 * @param {() => void} redraw called when the cursor has moved
 * @returns {() => object} returns the elements to draw
 */
export function charts(session, samples, redraw) {
  const scale = scaleOf([session]), plots = CHARTS.map((chart) => plot(chart, session, samples, scale));
  const indexAt = (time) => Math.max(samples.findLastIndex((s) => startOf(s) <= time), 0);
  const evidence = session.findings?.find((f) => f.cause === session.verdict?.cause)?.worst;
  let cursor = indexAt(evidence ? startOf(evidence) : Infinity);
  const move = (index) => {
    if (index === cursor) return;
    document.getElementById("cursor").value = cursor = index;
    redraw();
  };
  const pointermove = ({ currentTarget, clientX }) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    move(indexAt(scale.from + (scale.to - scale.from) * (clientX - left) / width));
  };
  return () => {
    const sample = samples[cursor], x = `${scale.x(startOf(sample) + number(sample.duration_ms) / 2)}%`;
    const line = el("line", { class: "cursor", x1: x, x2: x, y2: "100%" });
    return el("section", { key: "charts" },
      el("div", { class: "toolbar" },
        el("h2", { class: "reading" }, `At ${timeOfDay(sample.time_ms)} `, badge(sample.quality), " ", el("small", null, causeText(sample))),
        el("label", null, "Time", el("input", {
          id: "cursor", type: "range", min: 0, max: samples.length - 1, value: cursor, events: { input: (e) => move(e.target.valueAsNumber) },
          "aria-valuetext": `${timeOfDay(sample.time_ms)} ${sample.quality ?? "GOOD"} ${causeText(sample)}`,
        }))),
      el("svg", { class: "bar", role: "img", "aria-label": "Quality over time", events: { pointermove } }, qualityBlocks(session, scale), line),
      timeAxis(scale, 4),
      el("div", { class: "charts" }, CHARTS.map((chart, i) => el("figure", null,
        el("figcaption", null, el("h3", null, chart.title, " ", el("small", null, chart.note?.(sample))), legend(chart, sample)),
        el("div", null, el("svg", { class: "plot", role: "img", "aria-label": `${chart.title} over time`, events: { pointermove } }, plots[i], line), timeAxis(scale, 2))))));
  };
}
