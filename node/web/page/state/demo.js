// @ts-check
// How maille dev shows the mesh to a first visitor: a guest in another region, and a node that stops during the
// meeting.
import { Outage, arrived } from "../client/outage.js";
import { list } from "../client/regions.js";
import { sleep } from "../client/sleep.js";
import { number, t } from "../i18n.js";
import { capital } from "./names.js";
import { Store } from "./store.js";

/** The identity that maille dev gives its guest. */
const GUEST = "demo-guest";
/** In ms: between two samples of what arrives, for how long it must arrive again, and when the page gives up. */
const SAMPLE_INTERVAL = 50, SETTLED_TIME = 1000, RETURN_TIMEOUT = 30_000;
/** With fewer nodes, the cluster would lose its quorum. */
const MIN_NODES = 3;

/**
 * @typedef {object} State
 * @property {boolean} inviting
 * @property {string} stopped a region, until its node is back
 * @property {string} report
 */

/** @extends {Store<State>} */
export class Demo extends Store {
  #call;
  #session;

  /**
   * @param {import("./callstore.js").CallStore} call
   * @param {import("../client/session.js").Session} session
   * @param {string} consoleURL
   */
  constructor(call, session, consoleURL) {
    super({ inviting: false, stopped: "", report: "" });
    this.#call = call;
    this.#session = session;
    this.consoleURL = consoleURL;
    call.subscribe(({ room }) => {
      if (this.state.inviting && room.participants.has(GUEST)) this.set({ inviting: false, report: "" });
    });
  }

  /** The next node, if it is in another region than the user. */
  get elsewhere() {
    const { regions } = this.#session, here = this.#call.state.room.self.region;
    const next = regions.at((regions.findIndex(({ region }) => region === here) + 1) % regions.length);
    return next?.region === here ? undefined : next;
  }

  get mayStop() { return this.#session.regions.length >= MIN_NODES; }

  /** @param {string} region */
  async invite(region) {
    if (this.state.inviting) return;
    const { meeting, room } = this.#call.state;
    this.set({ inviting: true, report: t("demoComes", { place: capital(region) }) });
    const accepted = await this.#request("guest", { room: meeting.id, visitor: room.self.identity, region });
    if (!accepted) this.set({ inviting: false });
  }

  /** Stops the user's node, and reports how long media was missing. */
  async stop() {
    if (this.state.stopped) return;
    const { signal, state: { room: { self: { region } } } } = this.#call;
    this.set({ stopped: region });
    const media = Object.entries(await this.#counts()).filter(([, count]) => count).map(([kind]) => kind);
    const outage = new Outage(media.length ? media : ["node"], performance.now());
    const accepted = await this.#request("stop", { region });
    if (accepted) {
      this.set({ report: t("demoStops", { place: capital(region) }) });
      this.set({ report: await this.#awaitReturn(outage, region) });
    }
    for (let back = !accepted; !back && !signal.aborted;) {
      back = (await list()).some((/** @type {{region: string}} */ node) => node.region === region);
      if (!back) await sleep(SETTLED_TIME, signal);
    }
    this.set({ stopped: "" });
  }

  /**
   * Waits until another node serves the user and media arrives again.
   * @param {Outage} outage
   * @param {string} region of the stopped node
   * @returns {Promise<string>} the report
   */
  async #awaitReturn(outage, region) {
    const start = performance.now();
    let movedAt = 0;
    for (let now = start; !this.#call.signal.aborted && now - start < RETURN_TIMEOUT; now = performance.now()) {
      const { self, recovering } = this.#call.state.room;
      outage.see({ ...await this.#counts(), node: recovering ? 0 : now }, now);
      movedAt = recovering || self.region === region ? 0 : movedAt || now;
      if (movedAt && now - movedAt > SETTLED_TIME && outage.since(movedAt)) {
        return t("demoBack", { n: number(outage.longest / 1000, 1), place: capital(self.region) });
      }
      await sleep(SAMPLE_INTERVAL);
    }
    return t("demoLost", { n: number(RETURN_TIMEOUT / 1000, 0) });
  }

  /** @returns {Promise<Record<string, number>>} what has arrived of each kind of media; nothing without a connection */
  async #counts() {
    const report = await this.#session.subscriber?.pc.getStats().catch(() => undefined);
    return report ? arrived(report) : {};
  }

  /**
   * Sends a request to the node that has served the page, and reports its failure.
   * @param {string} route
   * @param {object} body
   */
  async #request(route, body) {
    try {
      const headers = { "Content-Type": "application/json" };
      const response = await fetch(`/dev/${route}`, { method: "POST", headers, body: JSON.stringify(body) });
      if (!response.ok) throw new Error((await response.text()).trim());
      return true;
    } catch (err) {
      this.set({ report: t("demoFailed", { text: /** @type {Error} */ (err).message }) });
      return false;
    }
  }
}
