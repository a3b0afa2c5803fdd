// @ts-check
// Paces the key holder's large messages, so that its heartbeats and removals never wait long behind them. No browser
// says what a network has queued, so the receivers of a welcome acknowledge it.

/** In bytes per ms, at which messages count as gone without a receipt. That is about 110 kbit/s. */
const ASSUMED_RATE = 14;
/** In bytes, and in ms. More is sent while the messages in flight are fewer and younger. */
const WINDOW_SIZE = 64_000, WINDOW_TIME = 600;

export class Uplink {
  /** @type {{serial: number, size: number, sentAt: number}[]} */
  #flights = [];
  /** When the first of them has started to leave. */
  #since = 0;

  /**
   * @param {number} serial of the last welcome so far, whose receipt covers this message
   * @param {number} size
   * @param {number} now
   */
  sent(serial, size, now) {
    this.#drain(now);
    if (this.#flights.length === 0) this.#since = now;
    this.#flights.push({ serial, size, sentAt: now });
  }

  /**
   * @param {number} serial
   * @param {number} now
   */
  acknowledge(serial, now) {
    if (this.#flights[0]?.serial <= serial) this.#since = now;
    this.#flights = this.#flights.filter((flight) => flight.serial > serial);
  }

  /**
   * Returns the bytes in flight.
   * @param {number} now
   * @param {number} [serial] counts only those that its receipt covers
   */
  backlog(now, serial = Infinity) {
    this.#drain(now);
    return this.#flights.reduce((sum, flight) => sum + (flight.serial <= serial ? flight.size : 0), 0);
  }

  /** @param {number} now */
  hasRoom(now) {
    const size = this.backlog(now);
    return size === 0 || (size < WINDOW_SIZE && now - this.#flights[0].sentAt < WINDOW_TIME);
  }

  /** @param {number} now */
  #drain(now) {
    while (this.#flights.length > 0 && this.#since + this.#flights[0].size / ASSUMED_RATE <= now) {
      this.#since += this.#flights[0].size / ASSUMED_RATE;
      this.#flights.shift();
    }
  }
}
