// @ts-check
// The connection test: the call's own session sends a pattern to a separate room.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { order } from "../../web/page/client/regions.js";
import { Session } from "../../web/page/client/session.js";
import { sleep } from "./client/api.js";
import { diagnose } from "./diagnosis.js";
import { copy } from "./state/clipboard.js";
import { Feedback, box, button, openDialog } from "./widgets.js";

/** @import { MeetingContext } from "./state/context.js" */
/** @typedef {import("../../web/page/lobby.js").Lobby} Lobby */
/** @typedef {import("./diagnosis.js").Measurements & {server?: string, node?: string, session?: string, media?: string}} Result */

/** In ms. After 10 s, a node pauses a camera that nobody watches. */
const DURATION = 6000;
const DOWNLOAD_TIMEOUT = 4000;
const PATTERN = { width: 640, height: 360 }, FRAME_INTERVAL = 66, BLOCK = 20;

/**
 * @param {MeetingContext} context
 * @param {Lobby} lobby
 */
export async function testConnection(context, lobby) {
  const feedback = new Feedback(), closed = new AbortController();
  const status = element("div", { id: "test-result", className: "stack tight", role: "status" }, t("testRunning"));
  const buttons = box("row end", button(t("close"), { className: "primary" }, () => { dialog.close(); }));
  const dialog = openDialog(t("testConnection"), status, feedback.root, buttons);
  dialog.addEventListener("close", () => closed.abort());
  const result = await measure(context, lobby, closed.signal), { verdict, findings } = diagnose(result);
  const { camera, microphone } = lobby.controller.state.inputs;
  const advice = [...findings.map((name) => `finding_${name}`), ...new Set([camera.problem, microphone.problem])].filter(Boolean).map((key) => t(key));
  const text = report(result, lobby.controller);
  status.dataset.result = [verdict, ...findings].join(" ");
  status.replaceChildren(element("p", { className: verdict === "good" ? "alert calm" : "alert" }, t(`test_${verdict}`)), ...advice.map((line) => element("p", {}, line)));
  status.after(element("details", { open: verdict !== "good" }, element("summary", {}, t("testReport")), element("pre", { id: "test-report", lang: "en" }, text)));
  buttons.prepend(button(t("testCopy"), { icon: "copy" }, () => copy([t(`test_${verdict}`), ...advice, text].join("\n"), feedback)));
}

/**
 * @param {Result} result
 * @param {import("../../web/page/media/controller.js").Controller} controller
 */
function report({ rtt = NaN, loss = NaN, bitrate = NaN, downlink = NaN, ...facts }, controller) {
  const device = (/** @type {"camera" | "microphone"} */ name) => controller.state.inputs[name].problem || (controller.device(name)?.label ?? "off");
  return Object.entries({
    time: new Date().toISOString(), ...facts, "RTT (ms)": Math.round(rtt), "uplink loss (%)": Math.round(1000 * loss) / 10, "sent (kbit/s)": Math.round(bitrate / 1000),
    "download (kbit/s)": Math.round(downlink / 1000),
    camera: device("camera"), microphone: device("microphone"), browser: navigator.userAgent,
  }).filter(([, value]) => value || value === 0).map(([name, value]) => `${name}: ${value}`).join("\n");
}

/** Returns random blocks, which use all the bitrate that the encoder is given. */
function startPattern() {
  const canvas = element("canvas", PATTERN), pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  const timer = setInterval(() => {
    for (let x = 0; x < canvas.width; x += BLOCK) {
      for (let y = 0; y < canvas.height; y += BLOCK) {
        pen.fillStyle = `hsl(${360 * Math.random()} 30% 50%)`;
        pen.fillRect(x, y, BLOCK, BLOCK);
      }
    }
  }, FRAME_INTERVAL);
  return { timer, track: Object.assign(canvas.captureStream().getTracks()[0], { contentHint: "motion" }) };
}

/**
 * @param {MeetingContext} context
 * @param {Lobby} lobby
 * @param {AbortSignal} signal
 * @returns {Promise<Result>}
 */
async function measure({ client }, lobby, signal) {
  if (!("RTCPeerConnection" in window)) return { failure: "noWebRTC" };
  const { url, region, regions } = lobby.take(), { timer, track } = startPattern(), ignore = () => {};
  /** @type {Result} */
  const result = {};
  const on = {
    change: ignore, came: ignore, measured: ignore,
    event() { result.failure = "lost"; },
    media() { // a failed session forgets its offer
      const candidates = session.subscriber?.pc.remoteDescription?.sdp.matchAll(/^a=candidate:\S+ \d+ (\w+) \d+ (\S+) (\d+)/gm) ?? [];
      result.media = [...new Set([...candidates].map(([, protocol, host, port]) => `${host} ${port}/${protocol.toLowerCase()}`))].join(", ");
      Object.assign(result, { node: session.socket?.node, session: session.sid });
    },
  };
  const session = new Session({ bases: order(url, location.origin, regions), regions, token: "", region, on });
  signal.addEventListener("abort", () => session.close(true));
  try {
    result.server = session.bases[0];
    session.token = (await client.post("/test")).token;
    session.publications.set("camera", { track, ...PATTERN }, { wanted: true, allowed: true });
    await session.connect(false).catch((err) => {
      if (err.kind === "media" || session.bases[0] === result.server) throw err;
      result.server = session.bases[0]; // as a call would
      return session.connect(false);
    });
    await sleep(DURATION, signal);
    const { protocol, rtt, up: { bitrate } } = session.stats.mine;
    const loss = lossOf([...session.stats.sent?.values() ?? []]);
    session.close(true); // acknowledgements would queue behind the pattern
    return { ...result, protocol, rtt, bitrate, loss, downlink: await measureDownlink(client).catch(() => undefined) };
  } catch (err) {
    return { ...result, failure: Object(err).kind ?? String(err) };
  } finally {
    session.close(true);
    clearInterval(timer);
    track.stop();
  }
}

/**
 * Times a download from its first chunk on. It travels like the page and not like media, so it is an estimate.
 * @param {import("./client/api.js").MeetingClient} client
 * @returns {Promise<number | undefined>} in bit/s, unless all arrived at once
 */
async function measureDownlink(client) {
  const response = await client.fetch("GET", `/m/api/meetings/${client.id}/test`), reader = response.body?.getReader();
  if (!reader) return undefined;
  const timer = setTimeout(() => reader.cancel(), DOWNLOAD_TIMEOUT);
  await reader.read();
  const start = performance.now();
  let bytes = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) bytes += chunk.value.length;
  clearTimeout(timer);
  const took = performance.now() - start;
  return bytes || took > DOWNLOAD_TIMEOUT / 2 ? 8000 * bytes / Math.max(took, 1) : undefined;
}

/** @param {{type: string, packetsLost?: number, packetsSent?: number}[]} rows of the sender's statistics */
function lossOf(rows) {
  /** @type {(type: string, key: "packetsLost" | "packetsSent") => number} */
  const sum = (type, key) => rows.reduce((total, row) => total + (row.type === type ? Math.max(0, row[key] ?? 0) : 0), 0);
  return sum("remote-inbound-rtp", "packetsLost") / sum("outbound-rtp", "packetsSent");
}
