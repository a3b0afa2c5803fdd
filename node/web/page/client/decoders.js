// @ts-check
// Reports videos whose decoder takes frames without an error and produces nothing. A decoder that fails, or that lacks
// a keyframe after packet loss, requests keyframes instead. Only the node can tell those apart (node/rtc/decoding).
import { isHidden } from "../browser/platform.js";

/** In ms, between two samples of a video that has not shown a frame yet. */
const SAMPLE_INTERVAL = 200;
/** In ms. A hardware decoder starts within a few hundred, and another codec needs up to a second to arrive. */
const STALL_TIMEOUT = 1400;
/** More frames than a jitter buffer or a decoder holds back at the start. */
const MIN_FRAMES = 5;

/** @typedef {Pick<RTCInboundRtpStreamStats, "timestamp" | "framesReceived" | "framesDecoded" | "pliCount">} Sample */

/** Judges the start of one video. */
export class FirstFrame {
  /** @type {Sample | undefined} since when frames have arrived, and no keyframe was requested */
  #since;

  /**
   * @param {Sample | undefined} sample undefined while the page is hidden, when a browser need not decode
   * @returns {"decoded" | "undecodable" | "unknown"}
   */
  judge(sample) {
    if (sample?.framesDecoded) return "decoded";
    if (!sample?.framesReceived || sample.pliCount === undefined) {
      this.#since = undefined;
      return "unknown";
    }
    if (!this.#since || this.#since.pliCount !== sample.pliCount) this.#since = sample;
    const frames = sample.framesReceived - (this.#since.framesReceived ?? 0);
    const stalled = frames >= MIN_FRAMES && sample.timestamp - this.#since.timestamp >= STALL_TIMEOUT;
    return stalled ? "undecodable" : "unknown";
  }
}

/**
 * @typedef {object} Session
 * @property {Map<string, MediaStreamTrack>} media the negotiated tracks, by sid
 * @property {{pc: RTCPeerConnection} | null} [subscriber]
 * @property {(request: import("./messages.js").SignalRequestInit) => void} send
 */

export class DecoderWatch {
  /** @type {Map<string, FirstFrame | null>} by sid; null after the verdict */
  #videos = new Map();
  #session;
  #timer;

  /** @param {Session} session */
  constructor(session) {
    this.#session = session;
    this.#timer = setInterval(() => this.#sampleAll(), SAMPLE_INTERVAL);
  }

  stop() { clearInterval(this.#timer); }

  #sampleAll() {
    const { media } = this.#session;
    for (const sid of this.#videos.keys()) if (!media.has(sid)) this.#videos.delete(sid);
    for (const [sid, track] of media) {
      if (track.kind !== "video") continue;
      if (!this.#videos.has(sid)) this.#videos.set(sid, new FirstFrame());
      const video = this.#videos.get(sid);
      if (video) this.#sample(sid, track, video);
    }
  }

  /**
   * @param {string} sid
   * @param {MediaStreamTrack} track
   * @param {FirstFrame} video
   */
  async #sample(sid, track, video) {
    const receiver = this.#session.subscriber?.pc.getReceivers().find((r) => r.track === track);
    const report = isHidden() ? undefined : await receiver?.getStats().catch(() => undefined); // closed meanwhile
    const verdict = video.judge([...report?.values() ?? []].find(({ type }) => type === "inbound-rtp"));
    if (verdict === "unknown" || this.#videos.get(sid) !== video) return;
    this.#videos.set(sid, null);
    if (verdict === "undecodable") this.#session.send({ undecodableVideo: { trackSid: sid } });
  }
}
