// @ts-check
// Decides when the signalling connection has been silent for too long. All times are in ms.

/** A timer that fires later than this shows that the page itself was blocked. Ordinary jitter is far less. */
const LATE_TIMER = 250;

/**
 * A blocked page neither sends pings nor reads pongs, so its silence says nothing about the node. The node then gets
 * one more interval to answer. It gets no second one, because a browser can delay every timer of a hidden tab.
 */
export class PingTimeout {
  #interval;
  #timeout;
  #checkedAt;
  #wasOverdue = false;

  /**
   * @param {number} interval between two calls of expired
   * @param {number} timeout 0 for none
   * @param {number} now
   */
  constructor(interval, timeout, now) {
    this.#interval = interval;
    this.#timeout = timeout;
    this.#checkedAt = now;
  }

  /**
   * Call it before each ping.
   * @param {number} heardAt when the last message arrived
   * @param {number} now
   */
  expired(heardAt, now) {
    const overdue = this.#timeout > 0 && now - heardAt > this.#timeout;
    const blocked = now - this.#checkedAt > this.#interval + LATE_TIMER;
    const unanswered = this.#wasOverdue && heardAt < this.#checkedAt;
    this.#checkedAt = now;
    this.#wasOverdue = overdue;
    return overdue && (!blocked || unanswered);
  }
}
