// @ts-check
// A room's epochs, and which of them may encrypt and decrypt. A key agreement fills it, and the frames' ciphers read
// it. Nothing else connects the two. Times are in ms on the page's clock.
import { equal } from "./bytes.js";

/**
 * @typedef {object} Grant one key, as the key agreement hands it over
 * @property {Uint8Array} term with number, it identifies the epoch
 * @property {number} number
 * @property {number} tag names it in key IDs; the next epoch usually has the next tag
 * @property {Uint8Array} key
 * @property {import("./members.js").Member[]} members all who have the key, the key holder first
 * @property {number} position of this page among them
 *
 * @typedef {object} Times
 * @property {number} startsAt when senders switch to it
 * @property {number} expiresAt when sending stops, unless the key holder confirms the epoch again
 * @property {number} blockedAt since when it is known that a removed participant has the key, or Infinity
 * @property {number} retiredAt when a later epoch started, or Infinity
 *
 * @typedef {Grant & Times} Epoch
 */

export const TAG_COUNT = 1 << 12;
/** The time in which a new key reaches the other members, so that nobody misses a frame. */
const SWITCH_DELAY = 800;
/** The same, while members of the previous epoch have yet to join a new key holder. */
const HANDOVER_DELAY = 3000;
/** For how long frames and chat messages are accepted after their epoch. A message can wait for a resume. */
export const MEDIA_RETENTION = 15_000, CHAT_RETENTION = 120_000;
/** More epochs than a key holder starts in CHAT_RETENTION. */
const EPOCH_LIMIT = 512;
/** How many epochs a sender can be ahead, after a few removals in a row. */
const LOOKAHEAD = 4;

export class Keyring {
  /** @type {Epoch[]} in the order in which they were added */
  #epochs = [];
  /** @type {Set<string>} the identities of those who were removed, and have not been admitted again */
  #excluded = new Set();

  /** The epochs that this page uses or is about to use. */
  get active() { return this.#epochs.filter(({ retiredAt }) => retiredAt === Infinity); }

  /**
   * Adds an epoch, or makes a known one the latest. It cannot encrypt before confirm is called.
   * @param {Grant} grant
   * @param {{has(identity: string): boolean}} present
   * @param {number} now
   */
  add(grant, present, now) {
    const known = this.#epochs.find(({ term, number }) => number === grant.number && equal(term, grant.term));
    if (known && known === this.#epochs.at(-1)) return known;
    const startsAt = now + (this.#leavesBehind(grant, present, now) ? HANDOVER_DELAY : SWITCH_DELAY);
    const epoch = Object.assign(known ?? { ...grant, expiresAt: -Infinity, blockedAt: Infinity },
      { startsAt, retiredAt: Infinity });
    this.#epochs = [...this.#epochs.filter((other) => other !== known), epoch].slice(-EPOCH_LIMIT);
    if (epoch.members.some(({ identity }) => this.#excluded.has(identity))) block(epoch, now);
    return epoch;
  }

  /**
   * A previous key holder does not count, because it is usually gone.
   * @param {Grant} grant
   * @param {{has(identity: string): boolean}} present
   * @param {number} now
   */
  #leavesBehind(grant, present, now) {
    const listed = new Set(grant.members.map(({ identity }) => identity));
    return Boolean(this.sending(now)?.members.slice(1)
      .some(({ identity }) => present.has(identity) && !listed.has(identity)));
  }

  /**
   * @param {Epoch} epoch
   * @param {number} until
   */
  confirm(epoch, until) { epoch.expiresAt = Math.max(epoch.expiresAt, until); }

  /**
   * Stops encrypting with every key that a removed participant has, or gets later.
   * @param {string} identity
   * @param {number} now
   */
  exclude(identity, now) {
    this.#excluded.add(identity);
    for (const epoch of this.#epochs) {
      if (epoch.members.some((member) => member.identity === identity)) block(epoch, now);
    }
  }

  /**
   * Blocked epochs stay blocked.
   * @param {string} identity
   */
  readmit(identity) { this.#excluded.delete(identity); }

  /** @param {string} identity */
  excludes(identity) { return this.#excluded.has(identity); }

  /**
   * Stops encrypting with the keys from before a removal that the key holder reports.
   * @param {Uint8Array} term
   * @param {number} floor the first epoch after it
   * @param {number} now
   */
  blockBefore(term, floor, now) {
    for (const epoch of this.#epochs) if (epoch.number < floor || !equal(epoch.term, term)) block(epoch, now);
  }

  /**
   * Returns the epoch to encrypt with. One that has not started is better than none.
   * @param {number} now
   */
  sending(now) {
    let early;
    for (let i = this.#epochs.length - 1; i >= 0 && this.#epochs[i].retiredAt === Infinity; i--) {
      const epoch = this.#epochs[i], usable = epoch.blockedAt === Infinity && now < epoch.expiresAt;
      if (epoch.startsAt <= now) return usable ? epoch : early;
      if (usable) early ??= epoch;
    }
    return early;
  }

  /**
   * Returns the epochs that may have encrypted something. Two terms can share a tag.
   * @param {number} tag
   * @param {number} retention
   * @param {number} now
   */
  receiving(tag, retention, now) {
    return this.#epochs.filter((epoch) =>
      epoch.tag === tag && now < Math.min(epoch.retiredAt, epoch.expiresAt) + retention);
  }

  /**
   * Reports whether a tag is that of an epoch whose key is probably on its way.
   * @param {number} tag
   */
  expects(tag) {
    const latest = this.#epochs.at(-1), distance = latest ? (tag - latest.tag + TAG_COUNT) % TAG_COUNT : 0;
    return distance > 0 && distance <= LOOKAHEAD;
  }

  /**
   * Retires the epochs before the last one that has started, and forgets their keys in time.
   * @param {number} now
   */
  prune(now) {
    if (this.#epochs.length < 2) return;
    const started = this.#epochs.findLastIndex(({ startsAt }) => startsAt <= now);
    for (let i = 0; i < started; i++) this.#epochs[i].retiredAt = Math.min(this.#epochs[i].retiredAt, now);
    this.#epochs = this.#epochs.filter(({ retiredAt }) => now < retiredAt + CHAT_RETENTION);
  }
}

/**
 * @param {Epoch} epoch
 * @param {number} now
 */
function block(epoch, now) { epoch.blockedAt = Math.min(epoch.blockedAt, now); }
