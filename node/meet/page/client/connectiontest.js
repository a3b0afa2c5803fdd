// @ts-check
// Measures the connection: a session like that of a call sends a video to a separate room.
import { Session } from "../../../web/page/client/extension.js";
import { sleep } from "../../../web/page/client/sleep.js";

/** @import { MeetingClient } from "./api.js" */

/**
 * @typedef {object} Measurements
 * @property {string} [failure] the kind of error that prevented the connection
 * @property {string} [protocol] udp, tcp or turn
 * @property {number} [rtt] in ms
 * @property {number} [loss] of the packets sent, from 0 to 1
 * @property {number} [bitrate] sent, in bit/s
 * @property {number} [downlink] in bit/s
 * @property {string} [server] the URL of the entry node
 * @property {string} [node] the media node
 * @property {string} [session]
 * @property {string} [media] the media node's addresses
 *
 * @typedef {object} Setup
 * @property {MeetingClient} client
 * @property {Omit<ConstructorParameters<typeof Session>[0], "token">} nodes
 * @property {(signal: AbortSignal) => import("../../../web/page/extension.js").Capture} startVideo
 */

/** In ms. After 10 s, a node pauses a camera that nobody watches. */
const DURATION = 6000;
/** In ms. */
const DOWNLOAD_TIMEOUT = 4000;

/**
 * @param {Setup} setup
 * @param {AbortSignal} signal cancels it
 * @returns {Promise<Measurements>}
 */
export async function measureConnection({ client, nodes, startVideo }, signal) {
  if (!("RTCPeerConnection" in globalThis)) return { failure: "noWebRTC" };
  const session = new Session({ ...nodes, token: "" }), done = new AbortController();
  /** @type {Measurements} */
  const result = { server: session.bases[0] };
  session.on.event = () => { result.failure = "lost"; };
  session.on.changed = () => { // a failed session forgets its offer
    const sdp = session.subscriber?.pc.remoteDescription?.sdp, { socket, roster } = session;
    if (sdp && socket) Object.assign(result, { media: addressesOf(sdp), node: socket.node, session: roster.self.sid });
  };
  signal.addEventListener("abort", () => session.close(true));
  try {
    session.token = (await client.post("/test")).token;
    session.publications.set("camera", startVideo(done.signal), { wanted: true, allowed: true });
    await session.connect(false).catch((err) => {
      if (err.kind === "media" || session.bases[0] === result.server) throw err;
      result.server = session.bases[0]; // as a call would
      return session.connect(false);
    });
    await sleep(DURATION, signal);
    const { protocol, rtt, up: { bitrate } } = session.report().connection;
    const loss = lossOf([...session.stats.sent?.values() ?? []]);
    session.close(true); // acknowledgements would queue behind the video
    return { ...result, protocol, rtt, bitrate, loss, downlink: await measureDownlink(client).catch(() => undefined) };
  } catch (err) {
    return { ...result, failure: Object(err).kind ?? String(err) };
  } finally {
    session.close(true);
    done.abort();
  }
}

/** @param {string} sdp */
function addressesOf(sdp) {
  const addresses = [...sdp.matchAll(/^a=candidate:\S+ \d+ (\w+) \d+ (\S+) (\d+)/gm)]
    .map(([, protocol, host, port]) => `${host} ${port}/${protocol.toLowerCase()}`);
  return [...new Set(addresses)].join(", ");
}

/**
 * Times a download from its first chunk on. It travels like the page and not like media, so it is an estimate.
 * @param {MeetingClient} client
 * @returns {Promise<number | undefined>} in bit/s, unless it all arrived in one chunk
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
  const sum = (type, key) =>
    rows.reduce((total, row) => total + (row.type === type ? Math.max(0, row[key] ?? 0) : 0), 0);
  return sum("remote-inbound-rtp", "packetsLost") / sum("outbound-rtp", "packetsSent");
}
