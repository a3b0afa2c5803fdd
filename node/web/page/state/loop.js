// @ts-check
// The one place where pure transitions meet the world: it applies each, has its effects carried out, and keeps its timer.
import { Store } from "./store.js";

/** @import { Transition } from "./store.js" */

/**
 * @template Effect
 * @typedef {object} Stepped what a loop reads from its state; see effects.js
 * @property {number} now the time of the last step in ms, on a monotonic clock
 * @property {Effect[]} effects what the last step asks for
 * @property {number} wakeAt when the state next changes by itself
 */

/** @template {Stepped<unknown>} State */
export class Loop {
  #store;
  #step;
  #run;
  /** @type {Set<(state: Readonly<State>, before: Readonly<State>) => void>} */
  #subscribers = new Set();
  /** @type {(() => void)[]} */
  #queue = [];
  #timer = 0;

  /**
   * @param {State} initial
   * @param {(before: Readonly<State>, transition: Transition<State>) => State} step reads the clock, and returns the
   *   state after the transition and the reconcilers
   * @param {(effect: State["effects"][number]) => void} run
   * @param {AbortSignal} signal after it aborts, updates are ignored
   */
  constructor(initial, step, run, signal) {
    this.#store = new Store(initial);
    this.#step = step;
    this.#run = run;
    this.signal = signal;
    signal.addEventListener("abort", () => clearTimeout(this.#timer));
  }

  get state() { return this.#store.state; }

  /**
   * Applies a transition, after any that is being applied.
   * @template {unknown[]} Args
   * @param {Transition<State, Args>} transition
   * @param {Args} args
   */
  update(transition, ...args) {
    this.enqueue(() => this.apply((state) => transition(state, ...args), this.#run));
  }

  /**
   * @protected
   * @param {() => void} job runs after those that are waiting
   */
  enqueue(job) {
    this.#queue.push(job);
    if (this.#queue.length > 1) return;
    for (; this.#queue.length; this.#queue.shift()) {
      try {
        this.#queue[0]();
      } catch (err) {
        reportError(err); // later updates must keep working
      }
    }
  }

  /**
   * Takes one step. Only a job of enqueue may call it.
   * @protected
   * @param {Transition<State>} transition
   * @param {(effect: State["effects"][number]) => void} run
   */
  apply(transition, run) {
    if (this.signal.aborted) return;
    const before = this.state, state = this.#step(before, transition);
    this.#store.set(state);
    clearTimeout(this.#timer);
    if (state.wakeAt < Infinity) this.#timer = setTimeout(() => this.update(() => {}), state.wakeAt - state.now + 1);
    for (const effect of state.effects) run(effect);
    for (const subscriber of this.#subscribers) subscriber(state, before);
  }

  /**
   * For code that acts on the state, such as playback. Views need no subscription.
   * @param {(state: Readonly<State>, before: Readonly<State>) => void} subscriber called after each update
   */
  subscribe(subscriber) {
    this.#subscribers.add(subscriber);
  }
}
