// @ts-check
// A meeting's prepared polls and earlier results, and the requests about them, both in a call and outside it.
import { failure, t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { keyOf } from "./results.js";

/** @import { Voters } from "./electorate.js" */
/** @import { Poll } from "./results.js" */

/**
 * @typedef {object} State
 * @property {Poll[]} polls the prepared ones, and then the others from the latest on
 * @property {ReadonlyMap<string, {poll?: Poll, error?: string}>} lists by the vote's key, once they are requested
 */

/**
 * @param {State} state
 * @param {Poll[]} polls in the server's order
 */
export function setPolls(state, polls) {
  state.polls = [...polls.filter(({ opened }) => !opened), ...polls.filter(({ opened }) => opened).reverse()];
}

/** @extends {Store<State>} */
export class Agenda extends Store {
  feedback = new Feedback();
  #client;
  #refresh;

  /**
   * @param {import("../../client/api.js").MeetingClient} client
   * @param {() => Promise<unknown>} refresh reads the polls again, and applies setPolls
   */
  constructor(client, refresh) {
    super({ polls: [], lists: new Map() });
    this.#client = client;
    this.#refresh = refresh;
  }

  /** @param {NonNullable<import("./draft.js").Draft["request"]>} draft */
  save(draft) { return this.#command("POST", "/polls", draft); }

  /**
   * @param {Poll} poll
   * @param {object} [terms] its audience, and the roll and the majority of a vote
   */
  open({ id }, terms = {}) { return this.#command("POST", `/polls/${id}/open`, terms); }

  /** @param {Poll} poll */
  close({ id }) { return this.#command("POST", `/polls/${id}/close`, {}); }

  /**
   * Closes a poll, unless it is a secret vote that lacks ballots. The turnout on screen can be seconds old.
   * @param {Poll} poll
   * @returns {Promise<Poll | undefined>} the vote as it is now, if it stays open
   */
  async closeIfSafe(poll) {
    /** @param {Poll} vote */
    const lacksBallots = ({ kind, state, turnout, electorate = 0 }) =>
      kind === "secret" && state === "open" && turnout < electorate;
    const { current } = lacksBallots(poll) ? await this.#client.request("GET", "/polls?all") : { current: poll };
    const latest = current?.id === poll.id ? current : poll;
    if (lacksBallots(latest)) return latest;
    await this.close(poll);
    return undefined;
  }

  /** @param {Poll} poll */
  cancel({ id }) { return this.#command("POST", `/polls/${id}/cancel`, {}); }

  /**
   * @param {Poll} vote
   * @param {{ballots: {number: number, choice: number}[], nonce: string}} request
   * @returns {Promise<{already_voted: number[]}>}
   */
  record({ id }, request) { return this.#command("POST", `/polls/${id}/record`, request); }

  /** @param {Poll} poll */
  remove({ id }) { return this.#command("DELETE", `/polls/${id}`); }

  /**
   * @param {string} method
   * @param {string} route
   * @param {object} [body]
   */
  async #command(method, route, body) {
    const response = await this.#client.request(method, route, { body });
    await this.#refresh();
    return response;
  }

  get context() { return { client: this.#client, session: /** @type {import("../../client/api.js").Session} */ ({}) }; }

  /** @returns {Promise<Voters>} */
  readVoters() { return this.#client.request("GET", "/voters"); }

  /**
   * @param {Poll} poll
   * @returns {Promise<Poll>} with its lists
   */
  read({ id }) { return this.#client.request("GET", `/polls/${id}`); }

  /** @param {Poll} vote */
  listsOf(vote) { return this.state.lists.get(keyOf(vote)); }

  /**
   * Requests the lists of a closed vote, unless they have arrived or are on their way.
   * @param {Poll} vote
   */
  async loadLists(vote) {
    const known = this.listsOf(vote);
    if (known && !known.error) return;
    this.#setLists(vote, {});
    // A node that is behind still has the vote open, without its lists.
    const loaded = await this.read(vote).then(
      (poll) => (poll.state === "closed" ? { poll } : { error: t("voteCounting") }),
      (err) => ({ error: failure(err) }));
    this.#setLists(vote, loaded);
  }

  /**
   * @param {Poll} vote
   * @param {{poll?: Poll, error?: string}} lists
   */
  #setLists(vote, lists) { this.set({ lists: new Map(this.state.lists).set(keyOf(vote), lists) }); }
}
