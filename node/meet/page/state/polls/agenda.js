// @ts-check
// A meeting's prepared polls and earlier results, and the requests about them, both in a call and outside it.
import { failure } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";

/** @import { Electorate, Voters } from "./electorate.js" */
/** @import { Poll } from "./results.js" */

/**
 * @typedef {object} State
 * @property {Poll[]} polls the prepared ones, and then the others from the latest on
 * @property {ReadonlyMap<string, {poll?: Poll, error?: string}>} lists by ID, the votes whose lists the user has opened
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
   * @param {Electorate["request"]} [electorate] of a vote
   */
  open({ id }, electorate) { return this.#command("POST", `/polls/${id}/open`, electorate ?? {}); }

  /** @param {Poll} poll */
  close({ id }) { return this.#command("POST", `/polls/${id}/close`, {}); }

  /** @param {Poll} poll */
  remove({ id }) { return this.#command("DELETE", `/polls/${id}`); }

  /**
   * @param {string} method
   * @param {string} route
   * @param {object} [body]
   */
  async #command(method, route, body) {
    await this.#client.request(method, route, { body });
    await this.#refresh();
  }

  /** @returns {Promise<Voters>} */
  readVoters() { return this.#client.request("GET", "/voters"); }

  /**
   * @param {Poll} poll
   * @returns {Promise<Poll>} with its lists
   */
  read({ id }) { return this.#client.request("GET", `/polls/${id}`); }

  /** @param {Poll} vote */
  async loadLists(vote) {
    const loaded = await this.read(vote).then((poll) => ({ poll }), (err) => ({ error: failure(err) }));
    this.set({ lists: new Map(this.state.lists).set(vote.id, loaded) });
  }
}
