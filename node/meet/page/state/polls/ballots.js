// @ts-check
// What this tab has sent in a poll. It survives a reload, so that a retry is the same ballot and a receipt is not lost.
import { t } from "../../../../web/page/i18n.js";
import { Store } from "../../../../web/page/state/store.js";
import { codeOf, isTransient } from "../../client/api.js";
import { randomText } from "../random.js";
import { receiptOf } from "./receipts.js";
import { keyOf } from "./results.js";

/** @import { Ballot, Poll } from "./results.js" */

/**
 * @typedef {object} Entry
 * @property {number} number
 * @property {string} [proxyFor]
 * @property {"pending" | "counted" | "refused"} state
 * @property {{choice: number, nonce: string}} [content] while it is pending
 * @property {string} [receipt] of a secret ballot
 * @property {number} [choice] with the receipt; a stored entry may lack it
 * @property {string} [error] the code of a refusal
 *
 * @typedef {object} State
 * @property {ReadonlyMap<string, Entry[]>} entries by the poll's key. They also work if the browser blocks storage.
 * @property {Entry[]} sending
 */

/** The refusals that sending the ballot again cannot change. Each has a text of its own. */
const FINAL = ["already_voted", "poll_closed", "poll_cancelled", "poll_full"];

/** @param {Entry} entry */
const mayRepeat = ({ state, error = "" }) => state === "refused" && !FINAL.includes(error);

/** @param {Poll} poll */
const storageKey = (poll) => `ballots.${keyOf(poll)}`;

/**
 * @param {State} state
 * @param {Poll} poll
 * @param {Entry[]} entries
 */
function setEntries(state, poll, entries) {
  state.entries = new Map(state.entries).set(keyOf(poll), entries);
}

/**
 * @param {Poll} poll
 * @param {Entry} entry
 */
async function evidenceOf({ kind }, { content }) {
  return kind === "secret" && content ? { receipt: await receiptOf(content.nonce), choice: content.choice } : {};
}

/** @extends {Store<State>} */
export class Ballots extends Store {
  #post;
  #memory;

  /**
   * @param {(route: string, body: object) => Promise<unknown>} post
   * @param {{get: (key: string) => string | null, set: (key: string, value: string) => void}} memory
   */
  constructor(post, memory) {
    super({ entries: new Map(), sending: [] });
    this.#post = post;
    this.#memory = memory;
  }

  /**
   * It includes those from before a reload once cast or settle has been called.
   * @param {Poll} poll
   */
  of(poll) { return this.state.entries.get(keyOf(poll)) ?? []; }

  /**
   * Returns the ballots that the user can still cast.
   * @param {Poll} poll
   */
  blank(poll) { return poll.state === "open" ? this.#unsent(poll).filter(({ cast }) => !cast) : []; }

  /**
   * @param {Poll} poll
   * @returns {Ballot[]}
   */
  #unsent(poll) {
    const sent = this.of(poll).filter((entry) => !mayRepeat(entry));
    return (poll.ballots ?? []).filter(({ number }) => !sent.some((entry) => entry.number === number));
  }

  /**
   * @param {Poll} poll
   * @returns {import("./receipts.js").Receipt[]}
   */
  receipts(poll) {
    return this.of(poll).flatMap(({ receipt: code, choice }) => (code && choice !== undefined ? { code, choice } : []));
  }

  /**
   * Returns the pending ballots that wait for a retry.
   * @param {Poll} poll
   */
  stalled(poll) { return this.of(poll).filter((e) => e.state === "pending" && !this.state.sending.includes(e)); }

  /**
   * Says what has become of the user's ballots.
   * @param {Poll} poll
   * @returns {string[]}
   */
  describe(poll) {
    if (poll.outcome === "cancelled") return [];
    return [
      ...this.of(poll).map((entry) => this.#describeEntry(entry, poll)),
      ...this.#unsent(poll).filter(({ cast }) => cast).map(() => t("voteCastElsewhere")),
      poll.state === "open" && !poll.ballots?.length ? t("error_no_ballot") : "",
      poll.state === "closing" ? t("voteCounting") : "",
    ].filter(Boolean);
  }

  /**
   * @param {Entry} entry
   * @param {Poll} poll
   */
  #describeEntry(entry, { kind }) {
    const { state, error = "", proxyFor: name } = entry;
    const text = t({
      pending: this.state.sending.includes(entry) ? "voteSending" : "voteUnconfirmed",
      counted: kind === "quick" ? "pollAnswered" : "voteCounted",
      refused: mayRepeat(entry) ? "voteRefused" : `error_${error}`,
    }[state]);
    return name ? t("actionOn", { action: t("voteProxyBallot", { name }), name: text }) : text;
  }

  /**
   * Sends a ballot. One that is pending keeps its choice, because the server may have it already.
   * @param {Poll} poll
   * @param {Pick<Ballot, "number" | "proxy_for">} ballot
   * @param {number} choice
   */
  cast(poll, { number, proxy_for: proxyFor }, choice) {
    const entries = this.#recall(poll).filter((entry) => entry.number !== number || !mayRepeat(entry));
    if (!entries.some((entry) => entry.number === number)) {
      this.#save(poll, [...entries, { number, proxyFor, state: "pending", content: { choice, nonce: randomText() } }]);
    }
    return this.settle(poll);
  }

  /**
   * Sends the pending ballots again. The server also answers for a vote that has closed since.
   * @param {Poll} poll
   */
  async settle(poll) {
    this.#recall(poll);
    await Promise.all(this.stalled(poll).map((entry) => this.#send(poll, entry)));
  }

  /**
   * @param {Poll} poll
   * @param {Entry} entry
   */
  async #send(poll, entry) {
    const { number, proxyFor, content } = entry;
    this.set({ sending: [...this.state.sending, entry] });
    /** @type {Entry} */
    const outcome = await this.#post(`/polls/${poll.id}/ballot`, { number, ...content }).then(
      async () => ({ number, proxyFor, state: "counted", ...await evidenceOf(poll, entry) }),
      (err) => (isTransient(err) ? entry : { number, proxyFor, state: "refused", error: codeOf(err) }));
    this.set({ sending: this.state.sending.filter((other) => other !== entry) });
    this.#save(poll, this.of(poll).map((other) => (other === entry ? outcome : other)));
  }

  /** @param {Poll} poll */
  #recall(poll) {
    const known = this.state.entries.has(keyOf(poll));
    if (!known) this.update(setEntries, poll, JSON.parse(this.#memory.get(storageKey(poll)) ?? "[]"));
    return this.of(poll);
  }

  /**
   * @param {Poll} poll
   * @param {Entry[]} entries
   */
  #save(poll, entries) {
    this.update(setEntries, poll, entries);
    this.#memory.set(storageKey(poll), JSON.stringify(entries));
  }
}
