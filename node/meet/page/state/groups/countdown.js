// @ts-check
// The time until the groups close. It has a store of its own, so that a tick does not redraw the groups.
import { Store } from "../../../../web/page/state/store.js";

/** In ms before the end: when the user is warned, because screen readers do not read a timer. */
const WARNING_TIME = 60_000;

/**
 * @typedef {object} State
 * @property {number | undefined} seconds undefined without a timer
 * @property {boolean} warned
 */

/** @extends {Store<State>} */
export class Countdown extends Store {
  #timer = 0;
  #warn;
  #now;

  /**
   * @param {() => void} warn called once when the end is near, and again if the time has been extended since
   * @param {() => number} [now] in ms
   */
  constructor(warn, now = () => performance.now()) {
    super({ seconds: undefined, warned: false });
    this.#warn = warn;
    this.#now = now;
  }

  /** @param {number} ms that are left, or 0 to stop */
  reset(ms) {
    clearTimeout(this.#timer);
    if (ms) this.#tick(this.#now() + ms);
    else this.set({ seconds: undefined, warned: false });
  }

  /** @param {number} endsAt */
  #tick(endsAt) {
    const left = Math.max(0, endsAt - this.#now()), near = left <= WARNING_TIME;
    if (near && left > 0 && !this.state.warned) this.#warn();
    this.set({ seconds: Math.ceil(left / 1000), warned: near });
    if (left > 0) this.#timer = setTimeout(() => this.#tick(endsAt), Math.ceil(left % 1000) || 1000);
  }
}
