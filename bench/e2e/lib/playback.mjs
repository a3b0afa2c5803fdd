// What a subscriber makes of one video: frames received, frames decoded, and stalls.
import { assert, Failure, until } from "./check.mjs";

// A busy decoder skips some frames. A stream that cannot be decoded loses four in five.
const MIN_DECODED_RATIO = 0.75;
// Frames that may be received and still wait for their turn.
const BUFFERED_FRAMES = 5;
// A large keyframe can grow the jitter buffer by a second, which looks like undecodable frames in the smaller sample. The
// larger one includes the smaller, and decides in that case.
const SAMPLE_FRAMES = [60, 150];

/**
 * @typedef {object} Counters Those of the current RTP stream; they restart after a full reconnect.
 * @property {string} [id] names that stream
 * @property {string} [codec] MIME type
 * @property {number} received complete frames
 * @property {number} decoded frames
 * @property {number} [keyframes] among those decoded
 * @property {number} [height] of the last decoded frame, in pixels
 * @property {number} [bytes] of payload
 */

/** Runs in the page: records the time of each frame shown, also in the element that a reconnect brings. */
function recordFrames(client, identity, source) {
  const key = `${identity}/${source}`;
  const times = ((client.shownAt ??= {})[key] = []);
  let current;
  const timer = setInterval(() => {
    if (client.shownAt[key] !== times) return clearInterval(timer); // a later Playback has taken over
    const { element } = client.remote(identity, source);
    if (!element || element === current) return;
    current = element;
    element.requestVideoFrameCallback(function shown() {
      times.push(Date.now());
      if (element === current) element.requestVideoFrameCallback(shown);
    });
  }, 100);
}

/** Runs in the page. Returns null if no frame was shown. */
function readStalls(client, key, since, minimum) {
  const times = client.shownAt[key];
  if (times.length === 0) return null;
  return times.map((from, i) => ({ from, ms: (times[i + 1] ?? Date.now()) - from })).filter(({ from, ms }) => from + ms >= since && ms >= minimum);
}

/** Runs in the page. */
async function readCounters(client, identity, source) {
  const stats = await client.remote(identity, source).receiver?.getStats();
  const s = [...(stats?.values() ?? [])].find((row) => row.type === "inbound-rtp") ?? {};
  return {
    id: s.id, codec: stats?.get(s.codecId)?.mimeType, received: s.framesReceived ?? 0, decoded: s.framesDecoded ?? 0,
    keyframes: s.keyFramesDecoded, height: s.frameHeight, bytes: s.bytesReceived,
  };
}

/** One video at one subscriber. */
export class Playback {
  /**
   * Starts to observe a video, which need not be published yet.
   * @param {import("./people.mjs").Person} subscriber
   * @param {string} identity of the publisher
   * @param {string} source "camera" or "screen_share"
   * @returns {Promise<Playback>}
   */
  static async observe(subscriber, identity, source) {
    await subscriber.do(5, recordFrames, identity, source);
    return Object.assign(new Playback(), { subscriber, identity, source, name: `${source} of ${identity} at ${subscriber.name}` });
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
   * Fails unless most of the frames received since earlier counters were decoded. Waits until there are enough.
   * @param {Pick<Counters, "received" | "decoded">} [since]
   * @returns {Promise<string>} the figures
   */
  async decodesMost(since = { received: 0, decoded: 0 }) {
    let figures;
    for (const frames of SAMPLE_FRAMES) {
      const now = await this.advances("received", since.received + frames - (await this.counters()).received);
      const [decoded, received] = [now.decoded - since.decoded, now.received - since.received];
      figures = `${decoded} of ${received} frames decoded`;
      if (decoded >= MIN_DECODED_RATIO * (received - BUFFERED_FRAMES)) return figures;
    }
    throw new Failure(`${this.name}: only ${figures}`);
  }

  /**
   * Returns the periods without a new frame on the screen, including one that still lasts.
   * @param {number} since as Date.now(); time before the first frame does not count
   * @param {number} [minimum] the shortest period to return, in milliseconds
   * @returns {Promise<{from: number, ms: number}[]>}
   */
  async stalls(since, minimum = 0) {
    const stalls = await this.subscriber.do(5, readStalls, `${this.identity}/${this.source}`, since, minimum);
    assert(stalls, `${this.name}: no frame was shown`);
    return stalls;
  }

  /**
   * @param {number} since as for stalls
   * @returns {Promise<number>} milliseconds
   */
  async longestStall(since) {
    return Math.max(...(await this.stalls(since)).map((stall) => stall.ms));
  }
}
