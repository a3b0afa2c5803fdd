// @ts-check
// Chooses the size of each request of a file transfer. TCP fills the queue of a slow link, where audio then waits or is
// dropped. One request at a time cannot queue more than its own size, so this keeps that near what the link carries in
// QUEUE_TIME. It reads no clock.

/** In ms. A jitter buffer hides this much. */
const QUEUE_TIME = 30;
/** In bytes. The smallest takes 16 ms at 1 Mbit/s, and a node accepts no more than the largest. */
const SMALLEST = 2 << 10, LARGEST = 1 << 20;
/** In requests. One in PROBE_INTERVAL is small, and shows the round-trip time without a queue of this transfer. */
const PROBE_INTERVAL = 16, RTT_WINDOW = 256;
/** In requests. A busy computer only makes a request slower, so the best of these is the closest to the link's rate. */
const RATE_WINDOW = 6;

export class Pacer {
  /** @type {{size: number, duration: number}[]} the last requests */
  #samples = [];
  #count = 0;

  /** In bytes, for the next request. It at most doubles. */
  get size() {
    if (this.#count % PROBE_INTERVAL === 0) return SMALLEST;
    const rtt = Math.min(...this.#samples.map(({ duration }) => duration));
    const sizes = this.#samples.slice(-RATE_WINDOW)
      .map(({ size, duration }) => (size * QUEUE_TIME) / Math.max(QUEUE_TIME / 2, duration - rtt));
    return Math.round(Math.min(LARGEST, Math.max(SMALLEST, ...sizes)));
  }

  /**
   * @param {number} size in bytes
   * @param {number} duration in ms, from the request to the end of its response
   */
  record(size, duration) {
    this.#count += 1;
    this.#samples = [...this.#samples, { size, duration }].slice(-RTT_WINDOW);
  }
}
