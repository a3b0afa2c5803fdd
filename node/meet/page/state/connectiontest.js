// @ts-check
// The connection test, and its report for a help desk.
import { t } from "../../../web/page/i18n.js";
import { Store } from "../../../web/page/state/store.js";
import { measureConnection } from "../client/connectiontest.js";
import { diagnose } from "./diagnosis.js";

/** @import { Measurements, Setup } from "../client/connectiontest.js" */

/**
 * @typedef {ReturnType<typeof diagnose> & {advice: string[], report: string}} Result the report is in English
 * @typedef {Record<"camera" | "microphone", {problem: string, label?: string}>} Devices a problem is the key of a text
 */

/**
 * @param {Measurements} measurements
 * @param {Devices} devices
 */
function reportOf({ rtt = NaN, loss = NaN, bitrate = NaN, downlink = NaN, ...facts }, { camera, microphone }) {
  const describe = (/** @type {Devices["camera"]} */ { problem, label = "off" }) => problem || label;
  return Object.entries({
    time: new Date().toISOString(), ...facts,
    "RTT (ms)": Math.round(rtt), "uplink loss (%)": Math.round(1000 * loss) / 10,
    "sent (kbit/s)": Math.round(bitrate / 1000), "download (kbit/s)": Math.round(downlink / 1000),
    camera: describe(camera), microphone: describe(microphone), browser: navigator.userAgent,
  }).filter(([, value]) => value || value === 0).map(([name, value]) => `${name}: ${value}`).join("\n");
}

/** @typedef {{result?: Result}} State */

/** @extends {Store<State>} */
export class ConnectionTest extends Store {
  constructor() {
    super({});
  }

  /**
   * @param {Setup} setup
   * @param {() => Devices} readDevices
   * @param {AbortSignal} signal
   */
  async run(setup, readDevices, signal) {
    const measurements = await measureConnection(setup, signal), diagnosis = diagnose(measurements);
    const devices = readDevices(), problems = new Set([devices.camera.problem, devices.microphone.problem]);
    const keys = [...diagnosis.findings.map((name) => `finding_${name}`), ...problems].filter(Boolean);
    this.set({ result: { ...diagnosis, advice: keys.map((key) => t(key)), report: reportOf(measurements, devices) } });
  }
}
