// @ts-check
// The loop of a call.
import { serverTime } from "../client/servertime.js";
import { failure } from "../i18n.js";
import { step } from "./call.js";
import { Loop } from "./loop.js";
import { notify } from "./notices.js";

/** @import { CallState, Effect } from "./call.js" */

/** @extends {Loop<CallState>} */
export class CallStore extends Loop {
  /**
   * @param {CallState} initial
   * @param {(effect: Effect) => void} run
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(initial, run, signal) {
    const clock = () => ({ now: performance.now(), serverTime: serverTime() });
    super(initial, (before, transition) => step(before, clock(), transition), run, signal);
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
