// @ts-check
// The key holder's side of the key agreement: it keeps the list of members, and gives them a new key at each change.
import { EMPTY, equal } from "./bytes.js";
import { TAG_COUNT } from "./keyring.js";
import { MEMBER_LIMIT, applyChanges, isListable, listedName } from "./members.js";
import { channelInfo } from "./wire.js";

/** @import { KeyHello } from "../messages.js" */
/** @import { Party } from "./agreement.js" */
/** @import { Member } from "./members.js" */
/** @typedef {{signer: Uint8Array, hello: KeyHello}} Request */

/** In ms, for which an epoch may encrypt after the key holder has last confirmed it. */
export const LEASE_TIME = 30_000;
/** In ms. */
const HEARTBEAT_INTERVAL = 2500, ROTATION_INTERVAL = 300_000;
/** In ms: the minimum between two epochs after removals, and between two answers to those who seek the key holder. */
const URGENT_INTERVAL = 100;
/** In ms: the minimum between two routine changes. It grows with the list, because each sends a wrap per member. */
const CHANGE_INTERVAL = 250, INTERVAL_PER_MEMBER = 5;
/** In ms, for which a member stays listed whom the roster lacks without a reason, as it can after a failover. */
const ABSENCE_TIMEOUT = 15_000;
/** A hybrid encapsulation takes 1,120 bytes of a welcome. */
const WELCOME_LIMIT = 16;
/** In bytes. */
const TERM_SIZE = 16, KEY_SIZE = 32;

export class Term {
  /** @type {import("./keyring.js").Epoch | undefined} */
  #epoch;
  /** @type {Member[]} */
  #members;
  /** @type {Map<string, import("./primitives.js").Offer>} by identity */
  #offers = new Map();
  /** @type {Map<string, Request>} by identity */
  #requests = new Map();
  /** @type {Map<string, number>} when each absent member is dropped, by identity */
  #deadlines = new Map();
  /** @type {Set<string>} */
  #seekers = new Set();
  #floor = 0;
  #changedAt = -Infinity;
  #servedAt = -Infinity;
  #answeredAt = -Infinity;
  #broadcastAt = -Infinity;
  #party;

  /** @param {Party} party */
  constructor(party) {
    const { keys: { signer, publicKeys, random }, self: { identity, name } } = this.#party = party;
    this.id = random(TERM_SIZE);
    this.#members = [{ signer, identity, name: listedName(name), kem: [...publicKeys.keys()][0] }];
  }

  /** @param {string} identity of a participant who needs a heartbeat now */
  sought(identity) {
    if (this.#party.seats.has(identity)) this.#seekers.add(identity);
  }

  /** @param {Request} request with a valid signature */
  greeted(request) {
    const { holder, term, identity, kem } = request.hello, { keys, seats, self } = this.#party;
    const addressed = equal(holder, keys.signer) && equal(term, this.id);
    const admissible = isListable(identity) && identity !== self.identity && seats.has(identity);
    if (addressed && admissible && keys.publicKeys.has(kem)) this.#requests.set(identity, request);
  }

  /** @param {string} identity */
  departed(identity) {
    if (this.#offers.has(identity)) this.#deadlines.set(identity, -Infinity);
  }

  /** @param {number} now */
  async tick(now) {
    const { seats, send } = this.#party, elapsed = now - this.#changedAt;
    for (const identity of this.#offers.keys()) {
      const deadline = this.#deadlines.get(identity);
      if (!seats.has(identity)) this.#deadlines.set(identity, deadline ?? now + ABSENCE_TIMEOUT);
      else if (deadline !== -Infinity) this.#deadlines.delete(identity);
    }
    const interval = Math.max(CHANGE_INTERVAL, INTERVAL_PER_MEMBER * this.#members.length);
    const requested = this.#requests.size > 0 || [...this.#deadlines.values()].some((deadline) => deadline <= now);
    const due = elapsed >= (this.#blocked ? URGENT_INTERVAL : ROTATION_INTERVAL);
    if (due || (requested && now - this.#servedAt >= interval)) await this.#serve(now);
    if (now - this.#broadcastAt >= HEARTBEAT_INTERVAL) await this.#broadcast({}, now);
    if (this.#seekers.size && now - this.#answeredAt >= URGENT_INTERVAL) {
      const seekers = [...this.#seekers];
      this.#seekers.clear();
      this.#answeredAt = now;
      await send({ stamp: this.#stamp(now) }, seekers);
    }
  }

  get #blocked() { return (this.#epoch?.blockedAt ?? Infinity) < Infinity; }

  /**
   * Starts an epoch if one is needed, and answers the hellos.
   * @param {number} now
   */
  async #serve(now) {
    const { seats, keyring } = this.#party, requests = [...this.#requests.values()]
      .filter(({ hello: { identity } }) => seats.has(identity) && !keyring.excludes(identity));
    this.#requests.clear();
    this.#servedAt = now;
    // A member can know of a removal that this page has missed. Nobody who is absent is then given time to return.
    const removal = this.#blocked || requests.some((request) =>
      request.hello.blockedEpoch === this.#epoch?.number && this.#isMember(request));
    const gone = new Set([...this.#offers.keys()].filter((identity) =>
      keyring.excludes(identity) || (this.#deadlines.get(identity) ?? Infinity) <= (removal ? Number.MAX_VALUE : now)));
    const returning = requests.filter((request) => this.#isMember(request) && !gone.has(request.hello.identity));
    const newcomers = requests.filter((request) => !returning.includes(request));
    for (const { hello } of newcomers) gone.add(hello.identity); // after a reload, the identity has new keys
    const removed = this.#members.flatMap(({ identity }, position) => (gone.has(identity) ? [position] : []));
    for (const identity of gone) {
      this.#offers.delete(identity);
      this.#deadlines.delete(identity);
    }
    const added = await this.#enrol(newcomers.slice(0, MEMBER_LIMIT - this.#members.length + removed.length));
    if (removal || removed.length || added.length || now - this.#changedAt >= ROTATION_INTERVAL) {
      await this.#rekey({ removed, added }, removal, now);
    }
    const admitted = requests.map(({ hello }) => hello).filter(({ identity }) => this.#offers.has(identity));
    for (let i = 0; i < admitted.length; i += WELCOME_LIMIT) {
      await this.#welcome(admitted.slice(i, i + WELCOME_LIMIT), now);
    }
  }

  /** @param {Request} request */
  #isMember({ signer, hello }) {
    return this.#members.some((member) => member.identity === hello.identity && equal(member.signer, signer));
  }

  /**
   * @param {Request[]} requests
   * @returns {Promise<Member[]>} those with a valid public key
   */
  async #enrol(requests) {
    const { keys, context, seats } = this.#party, added = [];
    for (const { signer, hello: { identity, kem, publicKey } } of requests) {
      const info = channelInfo(context, this.id, keys.signer, signer);
      const offer = await keys.encapsulate(kem, publicKey, info).catch(() => undefined), seat = seats.get(identity);
      if (!offer || !seat) continue;
      this.#offers.set(identity, offer);
      added.push({ signer, identity, name: listedName(seat.name), kem });
    }
    return added;
  }

  /**
   * @param {{removed: number[], added: Member[]}} changes
   * @param {boolean} removal the previous keys must not encrypt any more
   * @param {number} now
   */
  async #rekey(changes, removal, now) {
    const { keys, keyring, seats } = this.#party, key = keys.random(KEY_SIZE), [high, low] = keys.random(2);
    const number = (this.#epoch?.number ?? 0) + 1, tag = ((this.#epoch?.tag ?? 256 * high + low) + 1) % TAG_COUNT;
    const members = this.#members = applyChanges(this.#members, changes);
    const wraps = await Promise.all(members.map(({ identity }) =>
      this.#offers.get(identity)?.channel.wrap(number, key) ?? EMPTY));
    this.#epoch = keyring.add({ term: this.id, number, tag, key, members, position: 0 }, seats, now);
    this.#changedAt = now;
    if (removal) {
      this.#floor = number;
      keyring.blockBefore(this.id, number, now);
    }
    await this.#broadcast({ epoch: { ...changes, wraps } }, now);
  }

  /**
   * @param {KeyHello[]} hellos of members
   * @param {number} now
   */
  async #welcome(hellos, now) {
    const epoch = this.#epoch, members = this.#members, admissions = [];
    for (const { identity, clock: helloClock } of hellos) {
      const offer = this.#offers.get(identity), position = members.findIndex((member) => member.identity === identity);
      const wrap = epoch && await offer?.channel.wrap(epoch.number, epoch.key);
      admissions.push({ position, helloClock, encapsulation: offer?.encapsulation, wrap });
    }
    const message = { stamp: this.#stamp(now), welcome: { members, admissions } };
    await this.#party.send(message, hellos.map(({ identity }) => identity));
  }

  /**
   * @param {import("../messages.js").KeyMessageInit} message
   * @param {number} now
   */
  #broadcast(message, now) {
    this.#broadcastAt = now;
    if (this.#epoch) this.#party.keyring.confirm(this.#epoch, now + LEASE_TIME);
    return this.#party.send({ ...message, stamp: this.#stamp(now) }, []);
  }

  /** @param {number} clock */
  #stamp(clock) {
    const [{ identity: holder, kem }] = this.#members, { number: epoch, tag } = this.#epoch ?? {};
    return { holder, term: this.id, epoch, tag, floor: this.#floor, clock, kem };
  }
}
