// @ts-check
// The form with which a host opens groups during a call.
import { Store } from "../../../../web/page/state/store.js";
import { randomText } from "../random.js";
import { GROUP_LIMIT, distribute, groupsOf, layoutOf, partyOf, resize } from "./layout.js";

/** @import { Person } from "./groups.js" */

export const MODES = /** @type {const} */ (["random", "hand", "choose"]);
const DEFAULT_COUNT = 2;

/**
 * @typedef {import("./layout.js").Layout & Form} State
 *
 * @typedef {object} Form
 * @property {typeof MODES[number]} mode
 * @property {string} count as typed; the layout follows it while it is valid
 * @property {string} minutes as typed, or "" for no timer
 * @property {boolean} mayReturn
 * @property {Person[]} people those who are present and can be moved
 */

/**
 * @param {State} state
 * @param {string} count
 */
export function setCount(state, count) {
  const n = Number(count);
  state.count = count;
  if (!Number.isInteger(n) || n < 1 || n > GROUP_LIMIT) return;
  resize(state, n);
  if (state.mode === "random") clearSeats(state);
}

/**
 * Assigning by hand starts from the groups as they are.
 * @param {State} state
 * @param {State["mode"]} mode
 */
export function setMode(state, mode) {
  state.mode = mode;
  if (mode !== "hand") clearSeats(state);
}

/** @param {State} state */
export function clearSeats(state) {
  state.seats = new Map();
}

/**
 * @param {State} state
 * @param {Person[]} people
 */
export function setPeople(state, people) {
  state.people = people.filter(({ id }) => id);
}

/**
 * Starts from prepared or earlier groups.
 * @param {State} state
 * @param {import("./layout.js").Plan} plan
 */
export function adopt(state, plan) {
  Object.assign(state, layoutOf(plan), {
    mode: plan.choose ? "choose" : "hand",
    count: String(plan.groups.length), minutes: String(plan.minutes || ""), mayReturn: Boolean(plan.may_return),
  });
}

/**
 * Returns the interpreters of whom the host has not said who needs them.
 * @param {Readonly<State>} state
 */
export const unattached = (state) =>
  state.people.filter(({ id, interpreter }) => interpreter && partyOf(state, id).length === 1);

/** @extends {Store<State>} */
export class Planner extends Store {
  /** Makes a repeated request open the same groups. */
  #nonce = randomText();
  #random;

  /**
   * @param {import("./layout.js").Plan} [plan]
   * @param {() => number} [random] from 0 to 1
   */
  constructor(plan, random = Math.random) {
    super({ ...layoutOf(), mode: "random", count: "", minutes: "", mayReturn: false, people: [] });
    this.#random = random;
    if (plan) this.update(adopt, plan);
    else this.update(setCount, String(DEFAULT_COUNT));
  }

  /**
   * In random mode, everyone but the hosts has a seat after each transition. An interpreter only gets that of their
   * party.
   * @template {unknown[]} Args
   * @param {import("../../../../web/page/state/store.js").Transition<State, Args>} transition
   * @param {Args} args
   */
  update(transition, ...args) {
    super.update((state) => {
      transition(state, ...args);
      const members = state.people
        .filter(({ role, interpreter }) => !interpreter && !["host", "cohost"].includes(role));
      if (state.mode === "random") distribute(state, members.map(({ id }) => id), this.#random);
    });
  }

  /** The body of the request that opens the groups. */
  get request() {
    const { mode, minutes, mayReturn, parties } = this.state;
    return {
      groups: groupsOf(this.state), choose: mode === "choose", may_return: mayReturn, minutes: Number(minutes), parties,
      nonce: this.#nonce,
    };
  }
}
