// @ts-check
// The progress and the outcome of the actions on one screen, panel or dialog.
import { failure } from "../i18n.js";
import { Store } from "./store.js";

/** In ms. */
const CONFIRMATION_TIME = 5000;

/** @typedef {{error: string, confirmation: string, running: string[]}} State */

/**
 * Each dialog needs its own, because a modal dialog silences the live regions behind it.
 * @extends {Store<State>}
 */
export class Feedback extends Store {
  #timer = 0;

  constructor() {
    super({ error: "", confirmation: "", running: [] });
  }

  /** @param {string} error stays until the next action; "" clears it */
  error(error) { this.set({ error }); }

  /** @param {string} confirmation is shown for a few seconds */
  confirm(confirmation) {
    this.set({ confirmation });
    clearTimeout(this.#timer);
    if (confirmation) this.#timer = setTimeout(() => this.confirm(""), CONFIRMATION_TIME);
  }

  /** @param {string} name of an action */
  isRunning(name) { return this.state.running.includes(name); }

  /**
   * Runs an action unless it is already running, and keeps its error.
   * @param {string} name
   * @param {() => unknown} action
   */
  async run(name, action) {
    if (this.isRunning(name)) return;
    this.set({ error: "", running: [...this.state.running, name] });
    try {
      await action();
    } catch (err) {
      this.error(failure(err));
    } finally {
      this.set({ running: this.state.running.filter((other) => other !== name) });
    }
  }
}
