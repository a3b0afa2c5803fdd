// @ts-check
// The loop of a screen of the service, or of one of its features in a call.
import { loadDrafts, storeDrafts } from "../../../../web/page/browser/keptdrafts.js";
import { serverTime } from "../../../../web/page/client/extension.js";
import { Loop } from "../../../../web/page/state/loop.js";
import { next } from "../../../../web/page/state/store.js";

/** @import { Scope } from "../../../../web/page/browser/keptdrafts.js" */
/** @import { Transition } from "../../../../web/page/state/store.js" */
/** @import { Base, IOOf, Task } from "./tasks.js" */

/**
 * @template {Base<any>} State
 * @typedef {object} Options
 * @property {IOOf<State>} io
 * @property {AbortSignal} signal ends the loop, after which no task's outcome is applied
 * @property {((state: State, before: Readonly<State>) => void)[]} [reconcilers] run after every transition, in order
 * @property {Scope} [drafts] where state.drafts is kept; see draftScope
 */

/**
 * @param {{session: import("../../client/api.js").Session, client?: {id: string, encrypted: boolean}}} context
 * @param {string} subject such as the screen. No two loops may use a scope at once.
 * @returns {Scope}
 */
export const draftScope = ({ session: { user }, client }, subject) =>
  ({ name: JSON.stringify([user?.email || user?.name, client?.id, subject]), secret: client?.encrypted });

/**
 * @template {Base<any>} State
 * @extends {Loop<State>}
 */
export class ServiceLoop extends Loop {
  #io;

  /**
   * Takes a first step, so that the reconcilers start to read.
   * @param {State} initial
   * @param {Options<State>} options
   */
  constructor(initial, { io, signal, reconcilers = [], drafts: scope }) {
    /** @type {(before: Readonly<State>, transition: Transition<State>) => State} */
    const step = (before, transition) => next(before, (/** @type {State} */ state) => {
      const clock = { now: performance.now(), serverTime: serverTime(), random: Math.random() };
      Object.assign(state, clock, { effects: [], wakeAt: Infinity });
      transition(state);
      for (const reconcile of reconcilers) reconcile(state, before);
    });
    const drafts = scope ? loadDrafts(scope) : initial.drafts;
    super({ ...initial, drafts }, step, (task) => this.#run(task).catch(reportError), signal);
    this.#io = io;
    this.subscribe((state, before) => scope && state.drafts !== before.drafts && storeDrafts(scope, state.drafts));
    this.update(() => {});
  }

  /**
   * Applies the transition of a user's action. Give the promise to a Feedback, which shows the progress and the error.
   * @template {unknown[]} Args
   * @param {Transition<State, Args>} transition
   * @param {Args} args
   * @returns {Promise<void>} resolves once its tasks, and those that follow from them, have ended
   */
  async perform(transition, ...args) {
    /** @type {Promise<void>[]} */
    const tasks = [];
    await new Promise((resolve, reject) => this.enqueue(() => {
      try {
        this.apply((state) => transition(state, ...args), (task) => tasks.push(this.#run(task)));
        resolve(Promise.all(tasks));
      } catch (err) {
        reject(err);
      }
    }));
  }

  /** @param {Task<IOOf<State>>} task */
  async #run({ run, done, failed }) {
    let result;
    try {
      result = await run(this.#io);
    } catch (err) {
      if (!failed) throw err;
      return this.perform(failed, err);
    }
    if (done) await this.perform(done, result);
  }
}
