// @ts-check
// The view of the session history that the address names. It does not poll, because each query reads every node's disk
// and is written to the audit log.
import { Store } from "../../../web/page/state/store.js";
import { addressOf } from "./address.js";
import { PERIODS, ROUTES } from "./queries.js";

/** @import { Params } from "./address.js" */

/**
 * @typedef {object} State
 * @property {import("./queries.js").Route} [route] undefined while the overview is shown
 * @property {Params} params of the address
 * @property {Params} form what the search form shows
 * @property {import("./queries.js").Result} [result] like failure, undefined while the query runs
 * @property {Error} [failure]
 * @property {number} [cursor] the index of the sample to which the operator has moved the charts' cursor
 */

const HOUR_MS = 3_600_000;

/**
 * @param {State} state
 * @param {Params} params
 */
function navigated(state, params) {
  const route = ROUTES.get(params.view);
  const period = PERIODS.some(({ value }) => value === params.period) ? params.period : route?.period;
  state.route = route;
  state.params = { ...params, period };
  state.form = Object.fromEntries((route?.fields ?? []).map((name) => [name, state.params[name]]));
  state.result = state.failure = state.cursor = undefined;
}

/**
 * @param {State} state
 * @param {string} name
 * @param {string} value
 */
export function setField(state, name, value) {
  state.form[name] = value;
}

/** @extends {Store<State>} */
export class SessionHistory extends Store {
  /** Counts navigations, so that a slow response cannot replace a later view. */
  #navigations = 0;

  constructor() { super({ params: {}, form: {} }); }

  /** The address of the search that the form shows. */
  get searchAddress() { return addressOf({ view: this.state.params.view, ...this.state.form }); }

  /** @param {Params} params of the address; by default, the current view is loaded again */
  async show(params = this.state.params) {
    const turn = ++this.#navigations;
    this.update(navigated, params);
    const { route, params: { view, period } } = this.state;
    if (!route) return;
    const hours = PERIODS.find(({ value }) => value === period)?.hours ?? Infinity;
    const changes = await route.load(params, Math.max(0, Date.now() - hours * HOUR_MS)).then(
      (found) => ({ result: /** @type {import("./queries.js").Result} */ ({ ...found, view }) }),
      (failure) => ({ failure }));
    if (turn === this.#navigations) this.set(changes);
  }

  /**
   * Sorts a meeting's timeline, without another query.
   * @param {string} order
   */
  sort(order) {
    this.set({ params: { ...this.state.params, order } });
    history.replaceState(null, "", addressOf(this.state.params));
  }
}
