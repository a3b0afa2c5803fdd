// @ts-check
// Keeps the page's copy of a route's response up to date during a call.
import { sleep } from "../../../web/page/client/sleep.js";
import { POLL_INTERVAL, POLL_TIMEOUT } from "../client/api.js";

/** In ms. The server announces changes, so this only makes up for a lost announcement. */
const IDLE_INTERVAL = 30_000;
/** In ms for each participant, so that an audience of any size sends at most 100 regular requests a second. */
const CROWD_INTERVAL = 10;
/** In ms for each participant: the time over which an audience spreads its requests after an announcement. */
const CROWD_SPREAD = 0.5;

/**
 * @template Response
 * @typedef {object} Reader
 * @property {() => string} route "" while there is nothing to read
 * @property {() => boolean} watching whether the user looks at something whose changes are not announced
 * @property {(response: Response) => void} receive
 */

/** @template Response */
export class Feed {
  #client;
  #call;
  #reader;
  /** Counts requests, so that a late response cannot undo a newer one. */
  #requests = 0;
  #wake = new AbortController();
  /** What the last response depended on. */
  #context = "";

  /**
   * @param {import("../client/api.js").MeetingClient} client
   * @param {import("../../../web/page/state/extension.js").CallStore} call
   * @param {Reader<Response>} reader
   */
  constructor(client, call, reader) {
    this.#client = client;
    this.#call = call;
    this.#reader = reader;
  }

  /**
   * Reads the route until the call ends.
   * @param {() => number} [random] from 0 to 1
   */
  async start(random = Math.random) {
    const call = this.#call, { signal } = call;
    const crowd = () => (call.state.room.self.role ? 0 : call.state.room.count);
    this.follow();
    call.subscribe(() => this.follow());
    signal.addEventListener("abort", () => this.wake());
    for (let woken = false; !signal.aborted; woken = this.#wake.signal.aborted) {
      if (woken) await sleep(random() * crowd() * CROWD_SPREAD, signal);
      this.#wake = new AbortController();
      // After an outage, Chromium makes new requests wait for the connection attempts that earlier ones have left
      // behind. TCP retries those ever more rarely, so the page would be without the server for up to a minute.
      const answered = call.state.room.recovering ? false : await this.refresh();
      // The node that has answered may not have had the announced change yet.
      const regular = Math.max(this.#reader.watching() ? POLL_INTERVAL : IDLE_INTERVAL, crowd() * CROWD_INTERVAL);
      if (!signal.aborted) await sleep(woken || !answered ? POLL_INTERVAL : regular, this.#wake.signal);
    }
  }

  /**
   * Reads again if the session or what the reader wants has changed. The feed notices by itself when a response or the
   * call's state is the cause.
   */
  follow() {
    const { self, recovering } = this.#call.state.room;
    const context = [self.sid, self.role, recovering, this.#reader.route(), this.#reader.watching()].join();
    if (context !== this.#context && !recovering) this.wake();
    this.#context = context;
  }

  wake() { this.#wake.abort(); }

  /** @returns {Promise<boolean>} false after an error, which the call itself reports as a lost connection */
  async refresh() {
    const turn = ++this.#requests, { signal } = this.#call, route = this.#reader.route();
    if (signal.aborted || !route) return true;
    const response = await this.#client.request("GET", route, { timeout: POLL_TIMEOUT }).catch(() => null);
    if (response && turn === this.#requests && !signal.aborted) {
      this.#reader.receive(response);
      this.follow();
    }
    return Boolean(response);
  }

  /**
   * Sends a request that changes the response, and reads that again.
   * @param {string} route
   * @param {object} [body]
   */
  async command(route, body) {
    await this.#client.post(route, body);
    await this.refresh();
  }
}
