// @ts-check
// What this tab has sent in a poll. It survives a reload, so that a retry is the same ballot and a receipt is not lost.
import { codeOf, isTransient } from "../client/api.js";
import { randomText } from "../state/random.js";

/**
 * @typedef {object} Entry
 * @property {number} number
 * @property {string} [proxyFor]
 * @property {"pending" | "counted" | "refused"} state
 * @property {{choice: number, nonce: string}} [content] while it is pending
 * @property {string} [receipt] of a secret ballot
 * @property {string} [error] the code of a refusal
 *
 * @typedef {{id: string, opened?: string}} PollID
 */

export class Ballots {
  #post;
  #memory;
  /** @type {Map<string, Entry[]>} also works if the browser blocks storage */
  #entries = new Map();
  /** @type {Set<Entry>} */
  #sending = new Set();

  /**
   * @param {(route: string, body: object) => Promise<{receipt: string} | null>} post
   * @param {{get: (key: string) => string | null, set: (key: string, value: string) => void}} memory
   */
  constructor(post, memory) {
    this.#post = post;
    this.#memory = memory;
  }

  /**
   * @param {PollID} poll
   * @returns {Entry[]}
   */
  of(poll) {
    const key = keyOf(poll), entries = this.#entries.get(key) ?? JSON.parse(this.#memory.get(key) ?? "[]");
    this.#entries.set(key, entries);
    return entries;
  }

  /** @param {Entry} entry */
  isSending(entry) { return this.#sending.has(entry); }

  /**
   * Sends a ballot. One that is pending keeps its choice, because the server may have it already.
   * @param {PollID} poll
   * @param {number} number
   * @param {number} choice
   * @param {string} [proxyFor]
   */
  cast(poll, number, choice, proxyFor) {
    const entries = this.of(poll);
    if (!entries.some((entry) => entry.number === number)) {
      entries.push({ number, proxyFor, state: "pending", content: { choice, nonce: randomText() } });
      this.#save(poll);
    }
    return this.settle(poll);
  }

  /**
   * Sends the pending ballots again. The server also answers for a vote that has closed since.
   * @param {PollID} poll
   * @returns {Promise<boolean>} whether there were any
   */
  async settle(poll) {
    const pending = this.of(poll).filter((entry) => entry.state === "pending" && !this.#sending.has(entry));
    await Promise.all(pending.map((entry) => this.#send(poll, entry)));
    return pending.length > 0;
  }

  /**
   * @param {PollID} poll
   * @param {Entry} entry
   */
  async #send(poll, entry) {
    this.#sending.add(entry);
    try {
      const response = await this.#post(`/polls/${poll.id}/ballot`, { number: entry.number, ...entry.content });
      Object.assign(entry, { state: "counted", content: undefined, receipt: response?.receipt });
    } catch (err) {
      if (!isTransient(err)) Object.assign(entry, { state: "refused", content: undefined, error: codeOf(err) });
    }
    this.#sending.delete(entry);
    this.#save(poll);
  }

  /** @param {PollID} poll */
  #save(poll) { this.#memory.set(keyOf(poll), JSON.stringify(this.of(poll))); }
}

/** @param {PollID} poll */
const keyOf = ({ id, opened }) => `ballots.${id}.${opened}`;
