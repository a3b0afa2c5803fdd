// @ts-check
// The live status of the cluster and of one room, and what the operator has selected in it.
import { Store } from "../../../web/page/state/store.js";
import { NodeError, drain, get } from "../client/api.js";
import { count, duration } from "./text.js";

/** @import { Problem, RoomDetails, Status, Trends } from "../client/types.js" */

/** In ms. A large cluster is polled less often, because each poll queries every node. */
const POLL_INTERVAL = 2000, SUMMARY_INTERVAL = 5000;
/** In ms. It is the duration of one of their samples. */
const TRENDS_INTERVAL = 30_000;
/** In ms from the last letter to the search. */
const TYPING_TIMEOUT = 200;
/** In ms: how long the outcome of a command is shown. */
const OUTCOME_TIMEOUT = 15_000;

/**
 * @typedef {object} State
 * @property {Status} [status] the latest, which stays while the node does not respond
 * @property {Status} [before] the previous one, for bit rates
 * @property {number} answeredAt in Unix ms, like polledAt; 0 if the node has never responded
 * @property {number} polledAt
 * @property {Error} [failure] of the last poll
 * @property {string} find the search for rooms
 * @property {string | null} node the selected one, like region and room
 * @property {string | null} region
 * @property {string | null} room
 * @property {RoomDetails} [details]
 * @property {Error} [roomFailure]
 * @property {boolean} linksOpen
 * @property {Trends} [trends]
 * @property {number} [trendTime] in Unix ms, where their cursor is; by default at the end
 * @property {{text: string, at: number}} [outcome] of the last command
 */

/**
 * @param {State} state
 * @param {PromiseSettledResult<Status>} status
 * @param {PromiseSettledResult<RoomDetails | undefined>} details
 * @param {number} now
 */
export function polled(state, status, details, now) {
  state.polledAt = now;
  if (state.outcome && now - state.outcome.at >= OUTCOME_TIMEOUT) state.outcome = undefined;
  state.failure = status.status === "rejected" ? status.reason : undefined;
  if (status.status === "rejected") return;
  Object.assign(state, { before: state.status, status: status.value, answeredAt: now });
  state.details = details.status === "fulfilled" ? details.value : undefined;
  state.roomFailure = details.status === "rejected" ? details.reason : undefined;
}

/**
 * Selects a node, or deselects it.
 * @param {State} state
 * @param {string} name
 */
function toggleNode(state, name) {
  state.node = state.node === name ? null : name;
  if (state.status?.summary && state.node !== null) state.linksOpen = true;
}

/**
 * @param {State} state
 * @param {string} name
 */
export function toggleRegion(state, name) {
  state.region = state.region === name ? null : name;
  state.node = null;
}

/** @param {Problem} problem */
export const isPoorCalls = ({ kind }) => kind === "poor_calls";

/**
 * Says what is wrong first.
 * @param {State} state
 * @returns {{tone: "" | "poor" | "down", text: string}}
 */
export function verdictOf({ status, failure, answeredAt, polledAt }) {
  if (failure instanceof NodeError) return { tone: "down", text: `The node returned an error: ${failure.message}` };
  if (failure) {
    const what = answeredAt ? `has not responded for ${duration(polledAt - answeredAt)}` : "is not responding";
    return { tone: "down", text: `This node ${what}. Start it, or open the console of another node.` };
  }
  if (!status) return { tone: "", text: "Loading cluster status…" };
  if (status.closed) return { tone: "down", text: "No one can join: all running nodes are drained" };
  const problems = status.problems ?? [], n = problems.filter(({ urgent }) => urgent).length;
  if (n > 0) return { tone: "down", text: `${count(n, "problem needs", "problems need")} immediate attention` };
  if (problems.some(isPoorCalls)) return { tone: "poor", text: "Some calls have poor quality" };
  if (problems.length > 0) return { tone: "poor", text: `${count(problems.length, "warning")}, nothing urgent` };
  return { tone: "", text: "The cluster is healthy" };
}

/** @extends {Store<State>} */
export class Overview extends Store {
  #isVisible;
  #started = false;
  #timer = 0;
  /** Numbers the polls, so that a slow response cannot replace a later one. */
  #polls = 0;
  /** In Unix ms. */
  #trendsDue = 0;

  /** @param {() => boolean} isVisible polling pauses while it is false, until the next call of refresh */
  constructor(isVisible) {
    super({ answeredAt: 0, polledAt: 0, find: "", node: null, region: null, room: null, linksOpen: false });
    this.#isVisible = isVisible;
  }

  /** @param {string | null} room */
  start(room) {
    this.#started = true;
    this.set({ room, details: undefined, roomFailure: undefined });
    return this.refresh();
  }

  stop() {
    this.#started = false;
    this.set({ room: null });
    return this.refresh();
  }

  async refresh() {
    clearTimeout(this.#timer);
    const turn = ++this.#polls, { find, node, room } = this.state;
    if (!this.#started) return;
    const poll = Promise.allSettled([
      get("status", { find, summary: "1", links_of: node ?? "" }), room === null ? undefined : get("room", { room }),
    ]);
    this.#refreshTrends();
    const [status, details] = await poll;
    if (turn !== this.#polls) return;
    this.update(polled, status, details, Date.now());
    if (this.#isVisible()) this.#refreshIn(this.state.status?.summary ? SUMMARY_INTERVAL : POLL_INTERVAL);
  }

  /** A failure keeps the last trends, and the next poll retries. The verdict says if the node does not respond. */
  async #refreshTrends() {
    if (Date.now() < this.#trendsDue) return;
    this.#trendsDue = Date.now() + TRENDS_INTERVAL;
    await get("trends", {}).then((trends) => this.set({ trends }), () => { this.#trendsDue = 0; });
  }

  /** @param {number} ms */
  #refreshIn(ms) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.refresh(), ms);
  }

  /** @param {string} find */
  search(find) {
    this.set({ find });
    this.#polls++; // a poll that is under way would postpone the search
    this.#refreshIn(TYPING_TIMEOUT);
  }

  /** @param {string} name */
  toggleNode(name) {
    this.update(toggleNode, name);
    if (this.state.status?.summary) this.refresh(); // a summary contains the healthy links of the selected node only
  }

  /**
   * @param {string} name of a node
   * @param {boolean} undrain
   */
  async drain(name, undrain) {
    const done = undrain ? `${name} is accepting participants again.`
      : `${name} is draining. Its row shows how many participants remain.`;
    const text = await drain(name, undrain)
      .then(() => done, (err) => `${name} was not ${undrain ? "undrained" : "drained"}: ${err.message}`);
    this.set({ outcome: { text, at: Date.now() } });
    await this.refresh();
  }
}
