// @ts-check
// A member's side of the key agreement, for one term of one key holder.
import { equal } from "./bytes.js";
import { CLASSICAL } from "./kem.js";
import { applyChanges, isValidList } from "./members.js";
import { LEASE_TIME } from "./term.js";
import { channelInfo } from "./wire.js";

/** @import { KeyEpoch, KeyMessage, KeyStamp, KeyWelcome } from "../messages.js" */
/** @import { Party } from "./agreement.js" */
/** @import { Channel } from "./primitives.js" */

/** In ms, after each hello without an answer. The last one repeats. */
const HELLO_INTERVALS = [1500, 3000, 6000];
/** In ms, in which the key holder replaces a blocked epoch if it has learned of the removal too. */
const REKEY_TIMEOUT = 1500;
/** In ms. A shorter lease in spite of heartbeats means that the welcome was slow, and a new one corrects the offset. */
const RENEWAL_MARGIN = 15_000;

export class Membership {
  /** @type {import("./keyring.js").Epoch | undefined} */
  #epoch;
  /** @type {Channel | undefined} */
  #channel;
  /** A stamp was made no earlier than its clock plus this, on this page's clock. */
  #offset = -Infinity;
  #helloAt = -Infinity;
  #attempts = 0;
  #party;
  #kem;
  #startedAt;

  /**
   * @param {Party} party
   * @param {Uint8Array} signer the key holder's
   * @param {KeyStamp} stamp
   * @param {number} now
   */
  constructor(party, signer, stamp, now) {
    this.#party = party;
    this.#startedAt = now;
    this.#kem = party.keys.publicKeys.has(stamp.kem) ? stamp.kem : CLASSICAL;
    this.signer = signer;
    /** The latest. */
    this.stamp = stamp;
    /** When that arrived. */
    this.heardAt = now;
  }

  /**
   * @param {KeyMessage} message signed by the key holder, in this term
   * @param {KeyStamp} stamp its stamp
   * @param {number} now
   */
  async receive({ welcome, epoch: change }, stamp, now) {
    const { keyring } = this.#party;
    if (stamp.clock > this.stamp.clock || stamp.epoch > this.stamp.epoch) {
      this.stamp = stamp;
      this.heardAt = now;
    }
    this.#applyFloor(now);
    if (welcome && stamp.epoch >= (this.#epoch?.number ?? 0)) await this.#welcomed(welcome, stamp, now);
    if (change && stamp.epoch - 1 === this.#epoch?.number) await this.#advance(change, stamp, now);
    this.#applyFloor(now); // a delayed message can have added an epoch below it
    this.#offset = Math.min(this.#offset, now - stamp.clock); // the key holder's clock can jump ahead
    if (this.#epoch?.number === stamp.epoch) keyring.confirm(this.#epoch, stamp.clock + this.#offset + LEASE_TIME);
  }

  /** @param {number} now */
  #applyFloor(now) {
    const { term, floor } = this.stamp;
    if (floor && this.#epoch) this.#party.keyring.blockBefore(term, floor, now);
  }

  /**
   * @param {KeyWelcome} welcome
   * @param {KeyStamp} stamp
   * @param {number} now
   */
  async #welcomed({ members, admissions }, stamp, now) {
    const { keys, context } = this.#party, position = this.#positionIn(members);
    const admission = admissions.find((candidate) => candidate.position === position);
    if (!admission || admission.helloClock < this.#startedAt) return; // a replay must not bring back an earlier term
    const info = channelInfo(context, stamp.term, this.signer, keys.signer);
    const channel = await keys.decapsulate(this.#kem, admission.encapsulation, info).catch(() => undefined);
    const adopted = channel && await this.#adopt(channel, admission.wrap, members, stamp, now);
    if (adopted) this.#offset = Math.max(this.#offset, admission.helloClock - stamp.clock);
  }

  /**
   * @param {KeyEpoch} change
   * @param {KeyStamp} stamp
   * @param {number} now
   */
  async #advance(change, stamp, now) {
    const members = applyChanges(this.#epoch?.members ?? [], change), wrap = change.wraps[this.#positionIn(members)];
    if (wrap && this.#channel) await this.#adopt(this.#channel, wrap, members, stamp, now);
  }

  /**
   * @param {import("./members.js").Member[]} members
   * @returns {number} -1 unless the list is valid, starts with the key holder, and has this page as it is
   */
  #positionIn(members) {
    const { keys, self } = this.#party, [first] = members;
    if (!isValidList(members) || first?.identity !== this.stamp.holder || !equal(first.signer, this.signer)) return -1;
    return members.findIndex(({ identity, signer, kem }) =>
      identity === self.identity && kem === this.#kem && equal(signer, keys.signer));
  }

  /**
   * @param {Channel} channel
   * @param {Uint8Array} wrap
   * @param {import("./members.js").Member[]} members
   * @param {KeyStamp} stamp
   * @param {number} now
   * @returns {Promise<boolean>} whether the wrap was for this channel
   */
  async #adopt(channel, wrap, members, { term, epoch: number, tag }, now) {
    const { keyring, seats } = this.#party, key = await channel.unwrap(number, wrap).catch(() => undefined);
    if (!key) return false;
    this.#channel = channel;
    this.#epoch = keyring.add({ term, number, tag, key, members, position: this.#positionIn(members) }, seats, now);
    return true;
  }

  /** @param {number} now */
  async tick(now) {
    const { keys, self, send } = this.#party, epoch = this.#epoch, { holder, term, epoch: latest } = this.stamp;
    const blocked = epoch !== undefined && now - epoch.blockedAt >= REKEY_TIMEOUT;
    if (epoch?.number === latest && !blocked && epoch.expiresAt - now >= RENEWAL_MARGIN) {
      this.#attempts = 0;
      this.#helloAt = -Infinity;
    } else if (now >= this.#helloAt) {
      this.#helloAt = now + HELLO_INTERVALS[Math.min(this.#attempts++, HELLO_INTERVALS.length - 1)];
      const hello = {
        term, identity: self.identity, kem: this.#kem, publicKey: keys.publicKeys.get(this.#kem), clock: now,
        holder: this.signer, blockedEpoch: blocked ? epoch.number : 0,
      };
      await send({ hello }, [holder]);
    }
  }
}
