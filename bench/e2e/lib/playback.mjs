// What a subscriber makes of one video: frames received, frames decoded, and stalls.
import { assert, until } from "./check.mjs";

// A busy decoder skips some frames. A stream that cannot be decoded loses four in five.
const MIN_DECODED_RATIO = 0.75;
// Frames that may be received and still wait for their turn.
const BUFFERED_FRAMES = 5;

/**
 * @typedef {object} Counters Those of the current RTP stream; they restart after a full reconnect.
 * @property {string} [id] names that stream
 * @property {string} [codec] MIME type
 * @property {number} received complete frames
 * @property {number} decoded frames
 * @property {number} [height] of the last decoded frame, in pixels
 */

/** Runs in the page: records the time of each frame shown, also of tracks subscribed again after a reconnect. */
function recordFrames(client) {
  client.shownAt ??= {};
  client.room.on("trackSubscribed", (track, publication, from) => {
    if (track.kind !== "video") return;
    const times = (client.shownAt[`${from.identity}/${publication.source}`] ??= []);
    const [element] = track.attachedElements;
    const shown = () => {
      times.push(Date.now());
      element.requestVideoFrameCallback(shown);
    };
    element.requestVideoFrameCallback(shown);
  });
}

/** Runs in the page. */
async function readCounters(client, identity, source) {
  const track = client.room.remoteParticipants.get(identity)?.getTrackPublication(source)?.track;
  const stats = await track?.getRTCStatsReport();
  const s = [...(stats?.values() ?? [])].find((row) => row.type === "inbound-rtp") ?? {};
  return { id: s.id, codec: stats?.get(s.codecId)?.mimeType, received: s.framesReceived ?? 0, decoded: s.framesDecoded ?? 0, height: s.frameHeight };
}

/** One video at one subscriber. */
export class Playback {
  /**
   * Starts to observe a video that is not published yet.
   * @param {import("./people.mjs").Person} subscriber
   * @param {string} identity of the publisher
   * @param {string} source "camera" or "screen_share"
   * @returns {Promise<Playback>}
   */
  static async observe(subscriber, identity, source) {
    if (!(await subscriber.do(5, (c) => "shownAt" in c))) await subscriber.do(5, recordFrames);
    return Object.assign(new Playback(), { subscriber, identity, source, name: `${source} at ${subscriber.name}` });
  }

  /** @returns {Promise<Counters>} */
  counters() {
    return this.subscriber.do(5, readCounters, this.identity, this.source);
  }

  /**
   * Waits for new frames.
   * @param {"received" | "decoded"} counter
   * @param {number} frames how many
   * @param {(height: number) => boolean} [wanted] a condition for the last one
   * @returns {Promise<Counters>}
   */
  async advances(counter, frames, wanted = () => true) {
    let start = await this.counters();
    let now;
    await until(`${this.name}: ${frames} more frames ${counter}, of the expected height`, 10, async () => {
      now = await this.counters();
      if (now.id !== start.id || now[counter] < start[counter]) start = now;
      return (now[counter] >= start[counter] + frames && wanted(now.height)) || now;
    });
    return now;
  }

  /**
   * Requests a layer.
   * @param {"LOW" | "MEDIUM" | "HIGH"} quality
   * @returns {Promise<void>}
   */
  request(quality) {
    return this.subscriber.ask(5, "quality", this.identity, this.source, quality);
  }

  /**
   * Fails unless most of the frames received since earlier counters were decoded.
   * @param {Pick<Counters, "received" | "decoded">} [since]
   * @returns {Promise<string>} the figures
   */
  async decodesMost(since = { received: 0, decoded: 0 }) {
    const now = await this.counters();
    const [decoded, received] = [now.decoded - since.decoded, now.received - since.received];
    const figures = `${decoded} of ${received} frames decoded`;
    assert(decoded >= MIN_DECODED_RATIO * (received - BUFFERED_FRAMES), `${this.name}: only ${figures}`);
    return figures;
  }

  /**
   * Returns the longest time without a new frame on the screen, in milliseconds.
   * @param {number} since as Date.now(); time before the first frame does not count
   * @returns {Promise<number>}
   */
  async longestStall(since) {
    const shown = await this.subscriber.do(5, (c, key) => [...c.shownAt[key], Date.now()], `${this.identity}/${this.source}`);
    assert(shown.length > 1, `${this.name}: no frame was shown`);
    return Math.max(...shown.slice(1).map((at, i) => (at >= since ? at - shown[i] : 0)));
  }
}
