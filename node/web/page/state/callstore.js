// @ts-check
// The loop of a call: it applies each transition, has its effects carried out, and keeps its timer.
import { serverTime } from "../client/servertime.js";
import { failure } from "../i18n.js";
import { step } from "./call.js";
import { notify } from "./notices.js";
import { Store } from "./store.js";

/** @import { CallState, Effect } from "./call.js" */

/** @typedef {(state: Readonly<CallState>, before: Readonly<CallState>) => void} Subscriber */

export class CallStore {
  #store;
  #run;
  /** @type {Set<Subscriber>} */
  #subscribers = new Set();
  /** @type {(() => void)[]} */
  #queue = [];
  #timer = 0;

  /**
   * @param {CallState} initial
   * @param {(effect: Effect) => void} run
   * @param {AbortSignal} signal aborts when the call ends, after which updates are ignored
   */
  constructor(initial, run, signal) {
    this.#store = new Store(initial);
    this.#run = run;
    this.signal = signal;
    signal.addEventListener("abort", () => clearTimeout(this.#timer));
  }

  get state() { return this.#store.state; }

  /**
   * Applies a transition, after any that is being applied.
   * @template {unknown[]} Args
   * @param {import("./store.js").Transition<CallState, Args>} transition
   * @param {Args} args
   */
  update(transition, ...args) {
    this.#queue.push(() => this.#apply((state) => transition(state, ...args)));
    if (this.#queue.length > 1) return;
    for (; this.#queue.length; this.#queue.shift()) {
      try {
        if (!this.signal.aborted) this.#queue[0]();
      } catch (err) {
        reportError(err); // later updates must keep working
      }
    }
  }

  /** @param {(state: CallState) => unknown} transition */
  #apply(transition) {
    const before = this.state, state = step(before, { now: performance.now(), serverTime: serverTime() }, transition);
    this.#store.set(state);
    clearTimeout(this.#timer);
    if (state.wakeAt < Infinity) this.#timer = setTimeout(() => this.update(() => {}), state.wakeAt - state.now + 1);
    for (const effect of state.effects) this.#run(effect);
    for (const subscriber of this.#subscribers) subscriber(state, before);
  }

  /**
   * For code that acts on the state, such as playback or polling. Views need no subscription.
   * @param {Subscriber} subscriber called after each update
   */
  subscribe(subscriber) {
    this.#subscribers.add(subscriber);
  }

  /**
   * Runs an action, and shows its error as a notice.
   * @param {() => unknown} action
   * @returns {Promise<boolean>} whether it has succeeded
   */
  async attempt(action) {
    try {
      await action();
      return true;
    } catch (err) {
      this.update(notify, failure(err));
      return false;
    }
  }
}
