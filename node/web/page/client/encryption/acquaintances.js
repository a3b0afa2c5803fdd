// @ts-check
// Remembers every signature key that has shared an epoch with this page during the call. Nothing that a node says
// resets it, and a name or an identity never stands for a key.
import { keyOf } from "./members.js";

/** @import { Member } from "./members.js" */

/** In ms in company. Pages that arrive in a room together elect more than once, and must then accept anyone. */
const SETTLING_TIME = 10_000;
/** The keys that are remembered. A call that has had more says so. */
export const HISTORY_LIMIT = 2000;

export class Acquaintances {
  /** @type {Map<string, Member>} by signature key */
  #members = new Map();
  /** @type {WeakSet<object>} epochs and members */
  #noted = new WeakSet();
  #accompaniedAt = Infinity;
  #settled = false;

  /** @returns {ReadonlyMap<string, Member>} */
  get history() { return this.#members; }

  enterRoom() {
    this.#accompaniedAt = Infinity;
    this.#settled = false;
  }

  /** @param {Uint8Array} signer */
  isStranger(signer) { return this.#settled && !this.#members.has(keyOf({ signer })); }

  /**
   * @param {import("./keyring.js").Epoch[]} epochs the active ones
   * @param {number} now
   */
  note(epochs, now) {
    for (const epoch of epochs.filter((candidate) => !this.#noted.has(candidate))) {
      this.#noted.add(epoch);
      if (epoch.members.length > 1) this.#accompaniedAt = Math.min(this.#accompaniedAt, now);
      for (const member of epoch.members.filter((candidate) => !this.#noted.has(candidate))) {
        this.#noted.add(member);
        if (this.#members.size < HISTORY_LIMIT) this.#members.set(keyOf(member), member);
      }
    }
    this.#settled = now - this.#accompaniedAt >= SETTLING_TIME;
  }
}
