// @ts-check
// The connection test, and its report for a help desk.
import { t } from "../../../web/page/i18n.js";
import { diagnose } from "./diagnosis.js";
import { ServiceLoop } from "./loop/loop.js";
import { initialBase, runTask } from "./loop/tasks.js";

/** @import { Measurements } from "../client/connectiontest.js" */

/**
 * @typedef {ReturnType<typeof diagnose> & {advice: string[], report: string}} Result the report is in English
 *
 * @typedef {object} Equipment
 * @property {Device} camera
 * @property {Device} microphone
 * @property {string} browser its user agent
 *
 * @typedef {{problem: string, label?: string}} Device a problem is the key of a text
 * @typedef {{measure: () => Promise<Measurements>, equipment: () => Equipment}} IO
 * @typedef {import("./loop/tasks.js").Base<IO> & {result: Result | null}} State result is null while the test runs
 */

/**
 * @param {Measurements} measurements
 * @param {Equipment} equipment
 * @param {number} time in Unix ms
 */
function reportOf(measurements, { camera, microphone, browser }, time) {
  const { rtt = NaN, loss = NaN, bitrate = NaN, downlink = NaN, ...facts } = measurements;
  const describe = (/** @type {Device} */ { problem, label = "off" }) => problem || label;
  return Object.entries({
    time: new Date(time).toISOString(), ...facts,
    "RTT (ms)": Math.round(rtt), "uplink loss (%)": Math.round(1000 * loss) / 10,
    "sent (kbit/s)": Math.round(bitrate / 1000), "download (kbit/s)": Math.round(downlink / 1000),
    camera: describe(camera), microphone: describe(microphone), browser,
  }).filter(([, value]) => value || value === 0).map(([name, value]) => `${name}: ${value}`).join("\n");
}

/**
 * @param {State} state
 * @param {Measurements} measurements
 * @param {Equipment} equipment
 */
function conclude(state, measurements, equipment) {
  const diagnosis = diagnose(measurements), problems = new Set([equipment.camera.problem, equipment.microphone.problem]);
  const keys = [...diagnosis.findings.map((name) => `finding_${name}`), ...problems].filter(Boolean);
  const report = reportOf(measurements, equipment, state.serverTime);
  state.result = { ...diagnosis, advice: keys.map((key) => t(key)), report };
}

/**
 * It looks at the devices last, because they may still be opening when the test starts.
 * @param {State} state
 */
function runTest(state) {
  runTask(state, ({ measure }) => measure(), (measured, measurements) =>
    runTask(measured, (io) => io.equipment(), (later, equipment) => conclude(later, measurements, equipment)));
}

/**
 * @param {IO} io
 * @param {AbortSignal} signal
 * @returns {ServiceLoop<State>}
 */
export function startConnectionTest(io, signal) {
  const loop = new ServiceLoop(/** @type {State} */ ({ ...initialBase(), result: null }), { io, signal });
  loop.update(runTest);
  return loop;
}
