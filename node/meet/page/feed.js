// @ts-check
// Keeps the page's copy of a route's response up to date during a call.
import { POLL_INTERVAL, POLL_TIMEOUT, sleep } from "./client/api.js";

/** In ms. The server announces changes, so this only makes up for a lost announcement. */
const IDLE_INTERVAL = 30_000;
/** In ms for each participant, so that an audience of any size sends at most 100 regular requests a second. */
const CROWD_INTERVAL = 10;
/** In ms for each participant: the time over which an audience spreads its requests after an announcement. */
const CROWD_SPREAD = 0.5;

/**
 * @template Response
 * @typedef {object} Reader
 * @property {() => string} route
 * @property {() => boolean} watching whether the user looks at something whose changes are not announced
 * @property {(response: Response) => void} update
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
   * @param {Pick<import("./client/api.js").MeetingClient, "request" | "post">} client
   * @param {import("./incall.js").Call} call
   * @param {Reader<Response>} reader
   */
  constructor(client, call, reader) {
    this.#client = client;
    this.#call = call;
    this.#reader = reader;
    call.signal.addEventListener("abort", () => this.wake());
  }

  /** Call this after each redraw. It reads again if the session or the route has changed. */
  follow() {
    const { sid, recovering, self } = this.#call.session, started = Boolean(this.#context);
    const context = [sid, recovering, self.role, this.#reader.route(), this.#reader.watching()].join();
    if (context === this.#context) return;
    this.#context = context;
    if (!started) this.#run();
    else if (!recovering) this.wake();
  }

  wake() { this.#wake.abort(); }

  async #run() {
    const { signal, session } = this.#call;
    const crowd = () => (session.self.role ? 0 : session.roster.count);
    for (let woken = false; !signal.aborted; woken = this.#wake.signal.aborted) {
      if (woken) await sleep(Math.random() * crowd() * CROWD_SPREAD, signal);
      this.#wake = new AbortController();
      // After an outage, Chromium makes new requests wait for the connection attempts that earlier ones have left
      // behind. TCP retries those ever more rarely, so the page would be without the server for up to a minute.
      const answered = session.recovering ? false : await this.refresh();
      // The node that has answered may not have had the announced change yet.
      const regular = Math.max(this.#reader.watching() ? POLL_INTERVAL : IDLE_INTERVAL, crowd() * CROWD_INTERVAL);
      await sleep(woken || !answered ? POLL_INTERVAL : regular, this.#wake.signal);
    }
  }

  /** @returns {Promise<boolean>} false after an error, which the call itself reports as a lost connection */
  async refresh() {
    const turn = ++this.#requests, { signal } = this.#call;
    if (signal.aborted) return false;
    const request = this.#client.request("GET", this.#reader.route(), { timeout: POLL_TIMEOUT });
    const response = await request.catch(() => null);
    if (response && turn === this.#requests && !signal.aborted) this.#reader.update(response);
    return Boolean(response);
  }

  /** @type {import("./incall.js").Command} */
  command = async (route, body) => {
    await this.#client.post(route, body);
    await this.refresh();
  };
}
