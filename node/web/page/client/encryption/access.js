// @ts-check
// Whose keys this page may encrypt for: what the hosts have decided, and the removals that a node has reported. It lasts
// for the call, in all its rooms. A node alone can only make it stricter.
import { EMPTY, equal, hex } from "./bytes.js";
import { keyOf } from "./members.js";

/** @import { KeyLock, KeyOrder } from "../messages.js" */
/** @import { Member } from "./members.js" */

/** @typedef {"permitted" | "waiting" | "removed"} Verdict a key that is waiting needs an admission */

/** The signers of each kind in an order, which must fit in a data packet. It has the latest. */
const ORDER_LIMIT = 600;

/**
 * @param {Map<string, Uint8Array>} keys
 * @param {Uint8Array[]} signers
 */
function addAll(keys, signers) {
  for (const signer of signers) keys.set(keyOf({ signer }), signer);
}

export class Access {
  /** Changes whenever a verdict may have. At 0, every key is permitted. */
  version = 0;
  /** @type {Omit<KeyLock, "insiders">} */
  #lock = { counter: 0, id: EMPTY };
  /** @type {Map<string, Uint8Array>} by key */
  #insiders = new Map();
  /** @type {Map<string, Uint8Array>} by key, those whom a host has removed */
  #removed = new Map();
  /** @type {Set<string>} the keys of those whose removal a node has reported */
  #dismissed = new Set();
  /** @type {Map<string, boolean>} by identity, whether each removed participant has left. Their return ends it. */
  #barred = new Map();
  #own;

  /** @param {Uint8Array} signer this page's */
  constructor(signer) { this.#own = keyOf({ signer }); }

  get locked() { return this.#lock.counter % 2 === 1; }

  /** A host has removed this page's user. */
  get expelled() { return this.#removed.has(this.#own); }

  /** @param {{signer: Uint8Array}} member whom a host has removed, and not only by a node's word */
  isRemoved(member) { return this.#removed.has(keyOf(member)); }

  /** @param {Uint8Array[]} signers */
  areInside(signers) { return signers.every((signer) => this.#insiders.has(keyOf({ signer }))); }

  /**
   * @param {Pick<Member, "signer" | "identity">} member
   * @returns {Verdict}
   */
  verdict(member) {
    if (this.version === 0) return "permitted";
    const key = keyOf(member);
    if (key === this.#own) return "permitted";
    if (this.#removed.has(key) || this.#dismissed.has(key) || this.#barred.get(member.identity)) return "removed";
    return this.#barred.has(member.identity) || (this.locked && !this.#insiders.has(key)) ? "waiting" : "permitted";
  }

  /** @param {Pick<Member, "signer" | "identity">} member */
  permits(member) { return this.verdict(member) === "permitted"; }

  /**
   * Takes a node's word for a removal.
   * @param {string} identity
   * @param {Member[]} members all that the page has known under it
   */
  dismiss(identity, members) {
    for (const member of members) this.#dismissed.add(keyOf(member));
    this.#barred.set(identity, true);
    this.version++;
  }

  /**
   * Keeps any key of someone whom this page's user has removed from taking their place, if the node lets them stay.
   * @param {string} identity
   * @param {boolean} on
   */
  bar(identity, on) {
    if (on) this.#barred.set(identity, false);
    else this.#barred.delete(identity);
    this.version++;
  }

  /** @param {{has(identity: string): boolean}} present whoever returns is a newcomer, but their earlier keys stay out */
  observe(present) {
    for (const [identity, left] of this.#barred) {
      if (left !== present.has(identity)) continue;
      if (left) this.#barred.delete(identity);
      else this.#barred.set(identity, true);
      this.version++;
    }
  }

  /** @param {Uint8Array[]} signers */
  remove(signers) {
    addAll(this.#removed, signers);
    this.version++;
  }

  /**
   * Takes a lock or an unlock if it is newer, and its insiders if it is the page's. Each lock has a random ID, so nobody
   * can admit a key to it in advance.
   * @param {KeyLock} lock
   * @param {boolean} mayChange or else it can only admit
   */
  applyLock({ counter, id, insiders }, mayChange) {
    const own = this.#lock, newer = counter === own.counter ? hex(id) > hex(own.id) : counter > own.counter;
    if (mayChange && newer) {
      if (!equal(id, own.id)) this.#insiders.clear();
      this.#lock = { counter, id };
    }
    if (equal(id, this.#lock.id)) addAll(this.#insiders, insiders);
    this.version++;
  }

  /**
   * Reports whether the page acts on all that an order forbids.
   * @param {KeyOrder} order
   */
  obeys({ removed, lock }) {
    const locked = !lock || lock.counter % 2 === 0
      || (this.locked && equal(lock.id, this.#lock.id) && this.areInside(lock.insiders));
    return locked && removed.every((signer) => this.isRemoved({ signer }));
  }

  /** @returns {KeyLock} */
  get lock() { return { ...this.#lock, insiders: [...this.#insiders.values()].slice(-ORDER_LIMIT) }; }

  get removed() { return [...this.#removed.values()].slice(-ORDER_LIMIT); }
}
