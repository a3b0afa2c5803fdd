// @ts-check
// A member's side of the key agreement, for one term of one key holder.
import { equal } from "./bytes.js";
import { CLASSICAL } from "./kem.js";
import { KEY_SIZE, TAG_COUNT } from "./keyring.js";
import { applyChanges, isNamed, listedName } from "./members.js";
import { LEASE_TIME } from "./term.js";
import { channelInfo } from "./wire.js";

/** @import { KeyEpoch, KeyMessage, KeyStamp, KeyWelcome } from "../messages.js" */
/** @import { Party } from "./agreement.js" */
/** @import { Member } from "./members.js" */

/** In ms, after each hello without an answer. The last one repeats, and applies while the key holder is busy. */
const HELLO_INTERVALS = [1500, 3000, 6000];
/** In ms, in which the key holder replaces a blocked epoch if it has learned of the removal too. */
const REKEY_TIMEOUT = 1500;
/** In ms. A shorter lease in spite of heartbeats means that the welcome was slow, and a new one corrects the offset. */
const RENEWAL_MARGIN = 15_000;

/**
 * Without a term, it is for any key holder who has this KEM.
 * @param {Party} party
 * @param {number} kem
 * @param {number} clock
 */
export const helloOf = ({ keys, self }, kem, clock) =>
  ({ identity: self.identity, name: listedName(self.name), kem, publicKey: keys.publicKeys.get(kem), clock });

export class Membership {
  /** The key holder has asked this page to wait for a host's admission. */
  refused = false;
  /** @type {import("./keyring.js").Epoch | undefined} */
  #epoch;
  /** @type {import("./primitives.js").Channel | undefined} */
  #channel;
  /** @type {{number: number, members: Member[]}} of the latest epoch. A page can follow it without having its key. */
  #list = { number: 0, members: [] };
  /** @type {{welcome: KeyWelcome, stamp: KeyStamp} | undefined} one that has come before its epoch's list */
  #early;
  /** A stamp was made no earlier than its clock plus this, on this page's clock. */
  #offset = -Infinity;
  #helloAt = -Infinity;
  #attempts = 0;
  #frozen = 0;
  #party;
  #kem;
  #startedAt;

  /**
   * @param {Party} party
   * @param {Uint8Array} signer the key holder's
   * @param {KeyStamp} stamp
   * @param {number} startedAt a welcome must answer a hello from then or later
   * @param {number} now
   */
  constructor(party, signer, stamp, startedAt, now) {
    this.#party = party;
    this.#startedAt = startedAt;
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
  async receive({ welcome, list, epoch: change }, stamp, now) {
    const { keyring, seats } = this.#party;
    if (stamp.clock > this.stamp.clock || stamp.epoch > this.stamp.epoch) {
      this.stamp = stamp;
      this.heardAt = now;
    }
    if (stamp.refused && !this.refused) this.#helloAt = -Infinity; // the hosts get the next one too
    this.refused ||= stamp.refused;
    this.#applyFloor(now);
    if (welcome && stamp.epoch >= this.#list.number) this.#early = { welcome, stamp };
    if (list && stamp.epoch > this.#list.number) this.#follow([], { removed: [], added: list.members }, stamp);
    if (change && stamp.epoch - 1 === this.#list.number) await this.#advance(change, stamp, now);
    if (this.#early?.stamp.epoch === this.#list.number) await this.#welcomed(this.#early, now);
    this.#applyFloor(now); // a delayed message can have added an epoch below it
    this.#applyFreeze();
    this.#offset = Math.min(this.#offset, now - stamp.clock); // the key holder's clock can jump ahead
    if (this.#epoch?.number !== stamp.epoch) return;
    keyring.confirm(this.#epoch, stamp.clock + this.#offset + LEASE_TIME);
    keyring.schedule(this.#epoch, seats, stamp.busy, now);
  }

  /**
   * Returns to the term after the page had given up on it.
   * @param {number} now
   */
  async resume(now) {
    const { keyring, send } = this.#party, { term, holder } = this.stamp;
    this.#frozen = 0;
    if (this.#epoch) this.#epoch = keyring.add(this.#epoch, now);
    await send({ receipt: { term } }, [holder]);
  }

  /** @param {number} now */
  #applyFloor(now) {
    const { term, floor } = this.stamp;
    if (floor && this.#epoch) this.#party.keyring.blockBefore(term, floor, now);
  }

  #applyFreeze() {
    const { keyring } = this.#party, { term, frozen } = this.stamp;
    if (frozen === this.#frozen && keyring.frozen?.length !== 0) return;
    this.#frozen = frozen;
    keyring.frozen = frozen ? keyring.find(term, frozen)?.members ?? [] : undefined;
  }

  /**
   * @param {Member[]} previous
   * @param {{removed: number[], added: Member[]}} changes
   * @param {KeyStamp} stamp
   * @returns {boolean} whether the new list is valid, and starts with the key holder
   */
  #follow(previous, changes, { epoch: number, holder }) {
    const members = applyChanges(previous, changes), first = members?.[0];
    if (!members || first?.identity !== holder || !equal(first.signer, this.signer)) return false;
    this.#list = { number, members };
    return true;
  }

  /** This page's place in the list, or -1 unless that has it as it is. */
  get #position() {
    const { keys, self } = this.#party;
    return this.#list.members.findIndex((member) =>
      isNamed(member, self) && member.kem === this.#kem && equal(member.signer, keys.signer));
  }

  /**
   * @param {KeyEpoch} change
   * @param {KeyStamp} stamp
   * @param {number} now
   */
  async #advance(change, stamp, now) {
    const { keys } = this.#party, last = this.#epoch;
    if (!this.#follow(this.#list.members, change, stamp)) return;
    const position = this.#position, wrap = change.wraps[position];
    const derived = position > 0 && change.wraps.length + change.removed.length === 0;
    if (derived && last?.number === stamp.epoch - 1) return this.#adopt(await keys.derive(last.key), stamp, now);
    const key = wrap && await this.#channel?.unwrap(stamp.epoch, wrap).catch(() => undefined);
    if (key) this.#adopt(key, stamp, now);
  }

  /**
   * @param {{welcome: KeyWelcome, stamp: KeyStamp}} message
   * @param {number} now
   */
  async #welcomed({ welcome: { admissions, serial }, stamp }, now) {
    const { keys, context, send } = this.#party, position = this.#position, { term, holder } = stamp;
    const admission = admissions.find((candidate) => candidate.position === position);
    this.#early = undefined;
    if (!admission || admission.helloClock < this.#startedAt) return; // a replay must not bring back an earlier term
    const info = channelInfo(context, term, this.signer, keys.signer);
    const channel = await keys.decapsulate(this.#kem, admission.encapsulation, info).catch(() => undefined);
    const key = await channel?.unwrap(stamp.epoch, admission.wrap).catch(() => undefined);
    if (!key) return;
    this.#channel = channel;
    this.#offset = Math.max(this.#offset, admission.helloClock - stamp.clock);
    this.refused = false;
    this.#adopt(key, stamp, now);
    await send({ receipt: { term, serial } }, [holder]);
  }

  /**
   * @param {Uint8Array} key of the list's epoch
   * @param {KeyStamp} stamp
   * @param {number} now
   */
  #adopt(key, { term, tag }, now) {
    const { keyring } = this.#party, { number, members } = this.#list;
    if (key.length !== KEY_SIZE || tag >= TAG_COUNT) return; // WebCrypto could throw, which would end the call
    this.#epoch = keyring.add({ term, number, tag, key, members, position: this.#position }, now);
  }

  /** @param {number} now */
  async tick(now) {
    const epoch = this.#epoch, { epoch: latest, busy } = this.stamp;
    const blocked = epoch !== undefined && now - epoch.blockedAt >= REKEY_TIMEOUT;
    const interval = HELLO_INTERVALS[Math.min(busy ? Infinity : this.#attempts - 1, HELLO_INTERVALS.length - 1)] ?? 0;
    if (epoch?.number === latest && !blocked && epoch.expiresAt - now >= RENEWAL_MARGIN) {
      this.#attempts = 0;
      this.#helloAt = -Infinity;
    } else if (now >= this.#helloAt + interval && !this.#awaitsList(now)) {
      this.#attempts++;
      this.#helloAt = now;
      await this.#greet(blocked ? epoch.number : 0, now);
    }
  }

  /**
   * The rest of an answer follows its welcome.
   * @param {number} now
   */
  #awaitsList(now) { return this.#early?.stamp.clock === this.stamp.clock && now - this.heardAt < HELLO_INTERVALS[0]; }

  /**
   * @param {number} blockedEpoch
   * @param {number} clock
   */
  #greet(blockedEpoch, clock) {
    const { seats, send } = this.#party, { holder, term, epoch, clock: seen } = this.stamp;
    const hosts = this.refused ? [...seats.values()].filter(({ role }) => role).map(({ identity }) => identity) : [];
    const hello = {
      ...helloOf(this.#party, this.#kem, clock), term, holder: this.signer, blockedEpoch, seen,
      hasList: this.#list.number === epoch,
    };
    return send({ hello }, [...new Set([holder, ...hosts])]);
  }
}
