// @ts-check
// The charts of one session.
import { cursorImage, cursorSlider, figure } from "../../../web/page/ui/chart.js";
import { overTime } from "../../../web/page/ui/chartscales.js";
import { h } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { causeText } from "../state/sessions.js";
import { number } from "../state/text.js";
import { qualityBlocks, scaleOf, timeAxis } from "./timeline.js";
import { badge, timeOfDay } from "./widgets.js";

/** @import { Measurement, Sample, Session } from "../client/types.js" */

/**
 * @typedef {import("../../../web/page/ui/chartscales.js").Series<Sample>} Series
 * @typedef {import("../../../web/page/ui/chart.js").Chart<Sample>} Chart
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

/**
 * @param {Session} session
 * @param {Sample[]} samples at least one, oldest first
 * @param {number} cursor the index of a sample
 * @param {(cursor: number) => void} moveCursor
 */
export function charts(session, samples, cursor, moveCursor) {
  const scale = scaleOf([session]), sample = samples[cursor], time = timeOfDay(sample.time_ms);
  const bands = session.timeline?.filter(({ quality }) => quality === "POOR").map((s) => ({ from: s.start_ms, to: s.end_ms }));
  /** @type {import("../../../web/page/ui/chart.js").Plotted<Sample>} */
  const plotted = { samples, dimension: overTime(), scale, axis: () => timeAxis(scale, 2), cursor, moveCursor, bands };
  return h("section", { key: "charts" },
    box("toolbar",
      h("h2", { class: "reading" }, `At ${time} `, badge(sample.quality), " ", h("small", {}, causeText(sample))),
      cursorSlider(plotted, `${time} ${(sample.quality ?? "GOOD").toLowerCase()} ${causeText(sample)}`)),
    cursorImage("bar", "Quality over time", plotted, () => h("g", {}, qualityBlocks(session, scale))),
    timeAxis(scale, 4),
    box("charts", CHARTS.map((chart) => figure(chart, plotted))));
}
