// @ts-check
// Polls and votes during a call: the one that was opened last, and the notice that leads to it.
import { tabMemory } from "../../../../web/page/browser/storage.js";
import { t } from "../../../../web/page/i18n.js";
import { closePanel, cue } from "../../../../web/page/state/extension.js";
import { Store } from "../../../../web/page/state/store.js";
import { Feed } from "../feed.js";
import { Agenda, setPolls } from "./agenda.js";
import { Ballots } from "./ballots.js";
import { isCounted } from "./receipts.js";
import { keyOf } from "./results.js";

/** @import { Poll } from "./results.js" */

/**
 * @typedef {{current: Poll | null, earlier?: boolean, others?: Poll[]}} Overview the response of the route /polls
 *
 * @typedef {object} State
 * @property {Poll | null} current
 * @property {boolean} earlier the user may see other polls too
 * @property {boolean} newResult it has just closed, and the user has not seen that
 */

/** The ID of the side panel. */
export const POLLS_PANEL = "polls";
/** In ms: how long the notice of a result stays. */
const RESULT_TIME = 30_000;
/** After this many responses with an earlier poll, the user can no longer see the later one, as after a demotion. */
const OUTDATED_LIMIT = 3;

/** @param {Poll | null} poll */
const isRunning = (poll) => Boolean(poll && poll.state !== "closed");

/** @type {(a: Poll | null, b: Poll | null) => boolean} */
const isSame = (a, b) => Boolean(a && b && keyOf(a) === keyOf(b));

/**
 * A node that is behind would bring back an earlier poll, or reopen this one.
 * @param {Poll | null} received
 * @param {Poll | null} known
 */
function isOutdated(received, known) {
  if (isRunning(known)) return Date.parse(received?.opened ?? "") < Date.parse(known?.opened ?? "");
  return isSame(received, known) && isRunning(received);
}

/** @extends {Store<State>} */
export class Polls extends Store {
  /** @type {Feed<Overview>} */
  #feed;
  #groups;
  #resultTimer = 0;
  /** Counts the latest responses that were older than what the page knew. */
  #outdated = 0;

  /**
   * @param {import("../../client/api.js").MeetingClient} client
   * @param {import("../../../../web/page/state/extension.js").CallStore} call
   * @param {{open: boolean, own: unknown}} groups
   */
  constructor(client, call, groups) {
    super({ current: null, earlier: false, newResult: false });
    this.call = call;
    this.#groups = groups;
    this.ballots = new Ballots((route, ballot) => client.post(route, ballot), tabMemory);
    this.agenda = new Agenda(client, () => this.#feed.refresh());
    this.#feed = new Feed(client, call, {
      route: () => (this.#shown ? "/polls?all" : "/polls"),
      watching: () => (isRunning(this.state.current) && this.#shown) || this.#unconfirmed,
      receive: (/** @type {Overview} */ response) => this.#receive(response),
    });
    call.subscribe(() => this.#followPanel());
    call.signal.addEventListener("abort", () => clearTimeout(this.#resultTimer));
    this.#feed.start();
  }

  /** @returns {boolean} */
  get moderates() { return this.call.state.room.self.role !== ""; }

  /** @returns {boolean} */
  get isHost() { return this.call.state.room.self.role === "host"; }

  /** @returns {import("./terms.js").Place} */
  place() {
    const { open, own } = this.#groups;
    return { groupsOpen: open, inGroup: Boolean(own), webinar: Boolean(this.call.state.room.self.webinar) };
  }

  /** Whether the panel has anything for the user. */
  get available() { return this.moderates || this.state.current !== null || this.state.earlier; }

  /** @returns {boolean} */
  get #shown() { return this.call.state.panel === POLLS_PANEL; }

  /** @returns {boolean} */
  get #unconfirmed() {
    const { current } = this.state;
    return current !== null && this.ballots.of(current).some(({ state }) => state === "pending");
  }

  /**
   * What leads to the panel while it is closed.
   * @returns {{text: string, label: string, level: "info" | "wait"} | undefined}
   */
  get notice() {
    const { current, newResult } = this.state;
    if (!current || this.#shown) return undefined;
    const { kind, question, state, outcome } = current, label = t("pollShow"), quick = kind === "quick";
    if (this.#unconfirmed) return { text: t("voteUnconfirmed"), label, level: "wait" };
    if (this.verified(current) === false) return { text: t("voteAltered"), label, level: "wait" };
    if (this.ballots.blank(current).length > 0) {
      const text = t(quick ? "pollIsOpen" : "voteIsOpen", { question });
      return { text, label: t(quick ? "pollAnswer" : "voteCast"), level: "info" };
    }
    if (state === "open" && this.moderates) return { text: t("pollStillOpen", { question }), label, level: "info" };
    const result = outcome ? t("actionOn", { action: t(`decision_${outcome}`), name: question })
      : t("pollHasResult", { question });
    return newResult ? { text: result, label, level: "info" } : undefined;
  }

  /**
   * Returns whether the user's secret ballots are in a published result, or undefined if there is nothing to compare.
   * @param {Poll} poll
   */
  verified(poll) {
    const own = this.ballots.receipts(poll), published = this.agenda.listsOf(poll)?.poll;
    return published && own.length > 0 && poll.outcome !== "cancelled" ? isCounted(published, own) : undefined;
  }

  /** The server has announced a change. */
  announced() { this.#feed.wake(); }

  /** @param {Overview} overview */
  #receive({ current, earlier = false, others = [] }) {
    const before = this.state.current, same = isSame(current, before);
    this.#outdated = isOutdated(current, before) ? this.#outdated + 1 : 0;
    if (this.#outdated > 0 && (same || this.#outdated <= OUTDATED_LIMIT)) return;
    this.set({ current, earlier, newResult: same && this.state.newResult });
    this.agenda.update(setPolls, others);
    if (!same && current?.ballots?.some(({ cast }) => !cast)) this.call.update(cue, "knock");
    if (same && isRunning(before) && !isRunning(current)) this.#announceResult();
    for (const poll of current ? [current, ...others] : others) this.retry(poll);
    this.#followPanel();
  }

  #announceResult() {
    this.set({ newResult: true });
    clearTimeout(this.#resultTimer);
    this.#resultTimer = setTimeout(() => this.set({ newResult: false }), RESULT_TIME);
  }

  #followPanel() {
    if (!this.#shown) return;
    if (this.state.newResult) this.set({ newResult: false });
    if (!this.available) this.call.update(closePanel);
  }

  /**
   * @param {Poll} poll
   * @param {import("./results.js").Ballot} ballot
   * @param {number} choice
   */
  async cast(poll, ballot, choice) {
    await this.ballots.cast(poll, ballot, choice);
    this.#feed.follow();
  }

  /**
   * Sends the unconfirmed ballots again, and requests the list in which the confirmed ones must be.
   * @param {Poll} poll
   */
  async retry(poll) {
    await this.ballots.settle(poll);
    if (poll.state === "closed" && this.ballots.receipts(poll).length > 0) this.agenda.loadLists(poll);
    this.#feed.follow();
  }
}
