// Detects a lost node long before the ping timeout. A late pong alone proves nothing, because the client's own network
// may be at fault, so the watchdog then asks other nodes whether they have lost that node too.

const CHECK_INTERVAL = 50; // ms
const PING_INTERVAL = 150; // ms of silence before a ping
const PONG_TIMEOUT = 250; // ms; other nodes need longer than this to detect a failure
const REQUEST_TIMEOUT = 1000; // ms
const WITNESS_LIMIT = 2; // the first URL may be another name of the lost node

export class Watchdog {
  #session;
  #timer;
  #asking = new Set(); // URLs with a request in flight

  /** @param {import("./session.js").Session} session */
  constructor(session) {
    this.#session = session;
    if (session.regions.length > 1) this.#timer = setInterval(() => this.#check(), CHECK_INTERVAL);
  }

  stop() {
    clearInterval(this.#timer);
  }

  #check() {
    const { socket, bases } = this.#session;
    if (socket && !socket.pingedAt && performance.now() - socket.heard >= PING_INTERVAL) socket.ping();
    const node = this.#suspect();
    if (!node) return;
    const witnesses = bases.filter((base) => this.#nodeAt(base) !== node).slice(0, WITNESS_LIMIT);
    for (const base of witnesses) if (!this.#asking.has(base)) this.#ask(base);
  }

  /** Returns the name of the node whose response is overdue, if any. */
  #suspect() {
    const { opening, socket, ended } = this.#session;
    const since = opening ? opening.since : socket?.pingedAt;
    if (ended || !since || performance.now() - since < PONG_TIMEOUT) return undefined;
    return opening ? this.#nodeAt(opening.base) : socket.node;
  }

  /** Returns the name of the node at a URL, unless several nodes share the URL. */
  #nodeAt(base) {
    const nodes = this.#session.regions.filter(({ url }) => new URL(url).origin === base);
    return nodes.length === 1 ? nodes[0].node : undefined;
  }

  async #ask(base) {
    this.#asking.add(base);
    const options = { cache: "no-store", credentials: "omit", signal: AbortSignal.timeout(REQUEST_TIMEOUT) };
    const lost = await fetch(new URL("/unresponsive.json", base), options).then((response) => response.json()).catch(() => null);
    if (!Array.isArray(lost)) {
      setTimeout(() => this.#asking.delete(base), REQUEST_TIMEOUT);
      return;
    }
    this.#asking.delete(base);
    if (lost.includes(this.#suspect())) this.#session.failOver(base);
  }
}
