// @ts-check
// A room's epochs, and which of them may encrypt and decrypt. A key agreement fills it, and the frames' ciphers read
// it. Nothing else connects the two. Times are in ms on the page's clock.
import { equal } from "./bytes.js";

/** @import { Member } from "./members.js" */

/**
 * @typedef {object} Grant one key, as the key agreement hands it over
 * @property {Uint8Array} term with number, it identifies the epoch
 * @property {number} number
 * @property {number} tag names it in key IDs; the next epoch usually has the next tag
 * @property {Uint8Array} key
 * @property {Member[]} members all who have the key, the key holder first
 * @property {number} position of this page among them
 *
 * @typedef {object} Use
 * @property {number} addedAt
 * @property {number} startsAt when senders switch to it
 * @property {number} expiresAt when sending stops, unless the key holder confirms the epoch again
 * @property {number} blockedAt since when it is known that someone has the key who may not, or Infinity
 * @property {number} retiredAt when a later epoch started, or Infinity
 * @property {boolean} revoked the key holder has reported a removal since
 * @property {boolean} partial it lacks members of the previous key holder's
 *
 * @typedef {Grant & Use} Epoch
 */

export const TAG_COUNT = 1 << 12;
/** In bytes. */
export const KEY_SIZE = 32;
/**
 * The time in which a new key reaches the other members, so that nobody misses a frame. Of each pair, the second applies
 * while a newcomer waits for it. A new key holder's epoch waits longer for members who have not greeted it yet.
 */
const SWITCH_DELAYS = [800, 200], STRAGGLER_DELAYS = [5000, 1000];
/** The longest that a new key holder is given to welcome everyone. With an election, it is within a lease. */
const HANDOVER_LIMIT = 15_000;
/** For how long frames and chat messages are accepted after their epoch. A message can wait for a resume. */
export const MEDIA_RETENTION = 15_000, CHAT_RETENTION = 120_000;
/** More epochs than a key holder starts in CHAT_RETENTION. */
const EPOCH_LIMIT = 512;
/** How many epochs a sender can be ahead, after a few changes in a row. */
const LOOKAHEAD = 8;

export class Keyring {
  /** @type {Member[] | undefined} the list that is being compared; empty if this page was not in it */
  frozen;
  /** @type {Epoch[]} in the order in which they were added */
  #epochs = [];
  #permits;

  /** @param {(member: Member) => boolean} [permits] whether a member may have a key that the page encrypts with */
  constructor(permits = () => true) { this.#permits = permits; }

  /** The epochs that this page uses or is about to use. */
  get active() { return this.#epochs.filter(({ retiredAt }) => retiredAt === Infinity); }

  get latest() { return this.#epochs.at(-1); }

  /**
   * @param {Uint8Array} term
   * @param {number} number
   */
  find(term, number) { return this.#epochs.find((epoch) => epoch.number === number && equal(epoch.term, term)); }

  /**
   * Adds an epoch, or makes a known one the latest. It cannot encrypt before confirm is called.
   * @param {Grant} grant
   * @param {number} now
   */
  add(grant, now) {
    const known = this.find(grant.term, grant.number);
    const epoch = known ?? {
      ...grant, addedAt: now, startsAt: Infinity, expiresAt: -Infinity, blockedAt: Infinity, retiredAt: Infinity,
      revoked: false, partial: false,
    };
    if (epoch.retiredAt < Infinity) Object.assign(epoch, { addedAt: now, startsAt: Infinity, retiredAt: Infinity });
    for (const other of this.#pending(now)) if (!equal(other.term, grant.term)) other.startsAt = Infinity;
    this.#epochs = [...this.#epochs.filter((other) => other !== known), epoch].slice(-EPOCH_LIMIT);
    this.#check(epoch, now);
    return epoch;
  }

  /** @param {number} now */
  #pending(now) { return this.active.filter(({ startsAt }) => startsAt > now); }

  /**
   * @param {Epoch} epoch
   * @param {number} until
   */
  confirm(epoch, until) { epoch.expiresAt = Math.max(epoch.expiresAt, until); }

  /**
   * Decides when senders switch to an epoch.
   * @param {Epoch} epoch
   * @param {{has(identity: string): boolean}} present
   * @param {boolean} busy as in the key holder's stamp
   * @param {number} now
   */
  schedule(epoch, present, busy, now) {
    if (epoch.startsAt <= now) return;
    const current = this.#epochs.findLast(({ startsAt }) => startsAt <= now);
    const [before, after] = [current, epoch].map((other) => new Set(other?.members.map(({ identity }) => identity)));
    const awaited = Number([...after].some((identity) => !before.has(identity)));
    // The previous key holder does not count, because it is usually gone.
    epoch.partial = current !== undefined && !equal(current.term, epoch.term)
      && current.members.slice(1).some(({ identity }) => present.has(identity) && !after.has(identity));
    const pending = this.#pending(now), limit = Math.min(...pending.map(({ addedAt }) => addedAt)) + HANDOVER_LIMIT;
    // A fuller list takes the place of the partial ones before it, and the earliest of their times.
    const replaced = pending.filter((other) => other.partial && other !== epoch && other.number < epoch.number);
    const patience = busy ? Infinity : Math.min(now + STRAGGLER_DELAYS[awaited], ...replaced.map(({ startsAt }) => startsAt));
    for (const other of replaced) other.startsAt = Infinity;
    const start = Math.max(now + SWITCH_DELAYS[awaited], epoch.partial ? Math.min(patience, limit) : now);
    epoch.startsAt = Math.min(epoch.startsAt, start);
  }

  /**
   * Call it when the answers of permits have changed.
   * @param {number} now
   */
  review(now) {
    for (const epoch of this.#epochs) this.#check(epoch, now);
  }

  /**
   * @param {Epoch} epoch
   * @param {number} now
   */
  #check(epoch, now) {
    const blocked = epoch.revoked || !epoch.members.every(this.#permits);
    epoch.blockedAt = blocked ? Math.min(epoch.blockedAt, now) : Infinity;
  }

  /**
   * Stops encrypting with the keys from before a removal that the key holder reports.
   * @param {Uint8Array} term
   * @param {number} floor the first epoch after it
   * @param {number} now
   */
  blockBefore(term, floor, now) {
    for (const epoch of this.#epochs) {
      if (epoch.revoked || (epoch.number >= floor && equal(epoch.term, term))) continue;
      epoch.revoked = true;
      this.#check(epoch, now);
    }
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
    const { latest } = this, distance = latest ? (tag - latest.tag + TAG_COUNT) % TAG_COUNT : 0;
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
