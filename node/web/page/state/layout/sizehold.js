// @ts-check
// Keeps the cameras on their layers while a screen share starts. Their tiles shrink at that moment, and a lower layer
// needs a keyframe, which would compete with the screen's first frames for the presenter's CPU and uplink.

/** @import { Size } from "../../client/subscriptions.js" */

/** In ms. It covers the negotiations and the screen's first keyframes. The node still reacts to a slow downlink. */
const HOLD_TIME = 2500;

export class SizeHold {
  /** @type {Map<string, Size>} */
  #requested = new Map();
  #presenting = false;
  #end = 0;

  /**
   * @param {Map<string, Size>} wanted by track sid
   * @param {boolean} presenting whether a screen is on the stage
   * @param {number} now in ms
   * @returns {{sizes: Map<string, Size>, remaining: number}} what to request, and the ms until the hold ends, or 0
   */
  update(wanted, presenting, now) {
    if (presenting && !this.#presenting) this.#end = now + HOLD_TIME;
    this.#presenting = presenting;
    const remaining = Math.max(0, this.#end - now);
    this.#requested = new Map([...wanted].map(([sid, size]) => {
      const before = this.#requested.get(sid) ?? size;
      return [sid, remaining > 0 && size.width > 0 && size.width < before.width ? before : size];
    }));
    return { sizes: this.#requested, remaining };
  }
}
