// Draws the plots of capacity.html from a capacity.Report.
const report = JSON.parse(document.getElementById("report").textContent);
const container = document.getElementById("plots");
const colours = ["#2458c5", "#e08a1e"];

/**
 * Shades the sizes above the capacity.
 * @param {object} chart a uPlot instance
 */
function shadeOverload(chart) {
  if (!report.failed_at) return;
  const { left, top, width, height } = chart.bbox;
  const x = chart.valToPos(report.participants, "x", true);
  chart.ctx.save();
  chart.ctx.fillStyle = "#fcefee";
  chart.ctx.fillRect(x, top, left + width - x, height);
  chart.ctx.restore();
}

/**
 * Plots values of the steps against the number of participants.
 * @param {string} title
 * @param {string} unit
 * @param {object} scale uPlot's options for the y scale
 * @param {Record<string, (step: object) => number>} lines by label
 */
function plot(title, unit, scale, lines) {
  const format = (value) => (typeof value === "number" ? Number(value.toPrecision(3)) + unit : "");
  const series = Object.keys(lines).map((label, i) => ({
    label, stroke: colours[i], width: 2, points: { show: true, size: 7 }, value: (_, value) => format(value),
  }));
  const options = {
    title, width: container.clientWidth, height: 240,
    hooks: { drawClear: [shadeOverload] },
    scales: { x: { time: false, range: (_, min, max) => [0, max * 1.03] }, y: scale },
    axes: [{ label: "participants", size: 30 }, { size: 75, values: (_, all) => all.map(format) }],
    series: [{ label: "participants" }, ...series],
  };
  const columns = [(step) => step.participants, ...Object.values(lines)].map((value) => report.steps.map(value));
  new globalThis.uPlot(options, columns, container);
}

const logarithmic = { distr: 3 };
const minLatency = 0.1; // ms; a logarithmic scale cannot show 0
plot("Latency", " ms", logarithmic, {
  median: (step) => Math.max(step.latency_p50_ms, minLatency),
  p99: (step) => Math.max(step.latency_p99_ms, minLatency),
});
plot("Packet loss", "%", { range: (_, min, max) => [0, Math.max(max * 1.1, 0.1)] }, { lost: (step) => 100 * step.loss });

const percentOfBest = (field) => (step) => (100 * step[field]) / Math.max(1, ...report.steps.map((other) => other[field]));
plot("Video quality", "%", { range: [0, 105] }, { "frame rate": percentOfBest("frame_rate"), resolution: percentOfBest("height") });
