// @ts-check
// The hosts' decisions in one room. A host's page obeys its own at once, and signs them for the others until each has
// confirmed. It also collects the keys that wait for an admission.
import { equal } from "./bytes.js";
import { MEMBER_LIMIT, describe, isListable, isNamed, keyOf } from "./members.js";

/** @import { KeyMessage, KeyOrder, KeyOrderReceipt } from "../messages.js" */
/** @import { Party } from "./agreement.js" */
/** @import { Keyed, Member, Named } from "./members.js" */

/**
 * @typedef {{kind: "remove", identity: string, withAbsent?: boolean}
 *   | {kind: "lock", on: boolean, withAbsent?: boolean}
 *   | {kind: "admit", keys: Keyed[]}
 *   | {kind: "expect", visitors: {prefix: string, name: string}[]}} Decision withAbsent keeps earlier members inside a
 *   lock, because they may be in groups. expect admits the next key of each visitor whom the user has let in.
 *
 * @typedef {object} Ledger what the page's user has decided during the call
 * @property {number} decided counts the decisions
 * @property {number} serial counts the changes that they have made
 * @property {Map<string, Member> | undefined} awaited by identity, those who had the key at the last removal or lock
 * @property {Set<string>} confirmed the keys that have confirmed it
 * @property {boolean} locking the user's lock has yet to be confirmed by all of them
 * @property {{prefix: string, name: string, lock: Uint8Array}[]} expected the starts of their identities and names, and
 *   the ID of the lock behind which the user has let them in
 * @property {ReadonlyMap<string, Member>} history see acquaintances.js
 */

/** In ms after an order, until it is repeated to those who have not confirmed it. It doubles. */
const REPEAT_INTERVAL = 1000, REPEAT_LIMIT = 16_000;
/** In ms without a hello, after which an applicant has given up. That is more than two of their intervals. */
const APPLICANT_TIMEOUT = 15_000;
/** A member's word raises the lock's counter by at most this, once in each REPEAT_INTERVAL. */
const RAISE_LIMIT = 1000;
/** Keeps room for the user's own locks in the counter's 32 bits. */
const COUNTER_LIMIT = 2 ** 31;
/** In bytes. */
const LOCK_ID_SIZE = 16;
/** @type {Record<string, number>} */
const RANKS = { host: 2, cohost: 1 };

/**
 * @param {ReadonlyMap<string, Member>} history
 * @returns {Ledger}
 */
export const newLedger = (history) =>
  ({ decided: 0, serial: 0, awaited: undefined, confirmed: new Set(), locking: false, expected: [], history });

/** @param {Member[]} members */
const signersOf = (members) => members.map(({ signer }) => signer);

export class Orders {
  /** @type {Map<string, Member & {heardAt: number}>} by identity, those whom a key holder has refused */
  #applicants = new Map();
  /** @type {Map<string, {dueAt: number, interval: number}>} by key, when each member is sent the last decision */
  #repeats = new Map();
  #raisedAt = -Infinity;
  #party;
  #ledger;

  /**
   * @param {Party} party
   * @param {Ledger} ledger
   */
  constructor(party, ledger) {
    this.#party = party;
    this.#ledger = ledger;
  }

  get #members() { return this.#party.keyring.latest?.members ?? []; }

  /** Also those of the lists that the page has yet to stop using. */
  get #listed() { return [...new Set(this.#party.keyring.active.flatMap(({ members }) => members))]; }

  /** @param {Named} person */
  #rankOf({ identity }) { return RANKS[this.#party.seats.get(identity)?.role ?? ""] ?? 0; }

  /**
   * Without a host, the key holder admits. Otherwise a host who reloads could not return to a locked meeting.
   * @param {Named} person
   */
  #mayAdmit(person) {
    const members = this.#members, hosts = (/** @type {Member} */ member) =>
      this.#rankOf(member) > 0 && this.#party.access.permits(member);
    return this.#rankOf(person) > 0 || (members[0]?.identity === person.identity && !members.some(hosts));
  }

  /** Those who ask for the key, if this page's user may admit them. */
  get #asking() {
    const { seats, self } = this.#party;
    if (this.#applicants.size === 0 || !this.#mayAdmit(self)) return [];
    return [...this.#applicants.values()].filter((applicant) => isNamed(applicant, seats.get(applicant.identity)));
  }

  /** A member who has dropped out of the list still counts while the roster has them. No newcomer obeys a former host. */
  get #unconfirmed() {
    const { seats, access, keys, self } = this.#party, { awaited, confirmed } = this.#ledger;
    if (!awaited) return [];
    const present = [...awaited.values()].filter(({ identity }) => seats.has(identity));
    const listed = this.#members.filter(({ identity }) => this.#rankOf(self) > 0 || awaited.has(identity));
    return [...new Map([...present, ...listed].map((member) => [member.identity, member])).values()]
      .filter((member) => !confirmed.has(keyOf(member)) && !access.isRemoved(member) && !equal(member.signer, keys.signer));
  }

  /** @returns {{asking: Keyed[], unadmitted: Keyed[], unconfirmed: Keyed[], decided: number}} */
  get status() {
    const unadmitted = this.#members.filter((member) => this.#party.access.verdict(member) === "waiting");
    return {
      asking: this.#asking.map(describe), unadmitted: unadmitted.map(describe),
      unconfirmed: this.#unconfirmed.map(describe), decided: this.#ledger.decided,
    };
  }

  /**
   * It takes effect for this page before it returns.
   * @param {Decision} decision
   */
  decide(decision) {
    const { access } = this.#party, ledger = this.#ledger;
    const known = [...ledger.history.values(), ...this.#listed, ...this.#applicants.values()];
    ledger.decided++;
    if (decision.kind === "expect") {
      const visitors = access.locked ? decision.visitors.map((visitor) => ({ ...visitor, lock: access.lock.id })) : [];
      ledger.expected = [...ledger.expected, ...visitors].slice(-MEMBER_LIMIT);
      return;
    }
    if (decision.kind === "admit") {
      const chosen = new Set(decision.keys.map(({ key }) => key));
      this.#admit(known.filter((member) => chosen.has(keyOf(member))));
      return;
    }
    if (decision.kind === "remove") {
      access.remove(signersOf(known.filter(({ identity }) => identity === decision.identity)));
      access.bar(decision.identity, true);
    }
    // After a removal, a new lock voids whatever that person has admitted to the last one.
    const on = decision.kind === "lock" ? decision.on : access.locked;
    if (decision.kind === "lock" || on) this.#lock(on, decision.withAbsent ? [...ledger.history.values()] : []);
    ledger.locking = on;
    if (decision.kind === "remove" || on) {
      ledger.awaited = new Map([...this.#unconfirmed, ...this.#listed].map((member) => [member.identity, member]));
      ledger.confirmed = new Set();
    }
    this.#announce();
  }

  /**
   * @param {boolean} on
   * @param {Member[]} absent insiders who are not in this room
   */
  #lock(on, absent) {
    const { access, keys } = this.#party, inside = [...absent, ...this.#listed].filter((other) => access.permits(other));
    const counter = access.lock.counter + (access.locked === on ? 2 : 1);
    access.applyLock({ counter, id: keys.random(LOCK_ID_SIZE), insiders: on ? [...signersOf(inside), keys.signer] : [] }, true);
  }

  /** @param {Member[]} members */
  #admit(members) {
    const { access, keyring } = this.#party;
    // Another page has refused them, under a lock from before this one joined.
    const unknown = !access.locked && keyring.latest?.position !== 0 && members.some((member) => access.permits(member));
    if (unknown) this.#lock(true, []);
    for (const { identity } of members) {
      access.bar(identity, false);
      this.#applicants.delete(identity);
    }
    if (access.locked) access.applyLock({ ...access.lock, insiders: signersOf(members) }, false);
    this.#announce();
  }

  #announce() {
    this.#ledger.serial++;
    this.#repeats.clear();
  }

  /**
   * @param {Member} applicant who has signed a hello that a key holder has refused
   * @param {number} now
   */
  noteApplicant(applicant, now) {
    if (isListable(applicant) && this.#party.seats.has(applicant.identity)) {
      this.#applicants.set(applicant.identity, { ...applicant, heardAt: now });
    }
  }

  /**
   * @param {string} from the node's word
   * @param {Uint8Array} signer
   * @param {KeyMessage} message
   * @param {number} now
   * @returns {import("../messages.js").KeyMessageInit | undefined} the answer, to send once the page obeys
   */
  receive(from, signer, { order, orderReceipt }, now) {
    const { access } = this.#party, key = keyOf({ signer });
    const sender = this.#listed.find((member) => member.identity === from && keyOf(member) === key);
    if (!sender || !access.permits(sender)) return undefined;
    if (orderReceipt) this.#noteReceipt(key, orderReceipt, now);
    if (!order) return undefined;
    this.#obey(sender, order);
    const lock = { ...access.lock, insiders: [] };
    return { orderReceipt: { host: signer, serial: order.serial, obeyed: access.obeys(order), lock } };
  }

  /**
   * As on the nodes, a moderator removes only those of a lower rank.
   * @param {Member} sender
   * @param {KeyOrder} order
   */
  #obey(sender, { removed, lock }) {
    const { access } = this.#party, rank = this.#rankOf(sender);
    const peers = new Set(this.#listed.filter((member) => this.#rankOf(member) >= rank).map(keyOf));
    if (rank > 0) access.remove(removed.filter((signer) => !peers.has(keyOf({ signer }))));
    if (!lock || lock.counter >= COUNTER_LIMIT || !this.#mayAdmit(sender)) return;
    // A node can have held this order back, so it must not loosen a lock that the user has only just asked for.
    const loosens = lock.counter % 2 === 0 || !access.areInside(lock.insiders);
    access.applyLock(lock, rank > 0 && !(this.#ledger.locking && loosens));
  }

  /**
   * @param {string} key of a member
   * @param {KeyOrderReceipt} receipt
   * @param {number} now
   */
  #noteReceipt(key, { host, serial, obeyed, lock: theirs }, now) {
    const { keys, access, self } = this.#party, { confirmed } = this.#ledger, { lock } = access;
    if (serial !== this.#ledger.serial || !equal(host, keys.signer)) return;
    if (obeyed) {
      confirmed.add(key);
      this.#repeats.set(key, { dueAt: Infinity, interval: 0 });
    }
    // A page that has joined late counts from 0. An unlock is never raised, because it could undo a later lock.
    const behind = access.locked && theirs && !equal(theirs.id, lock.id) && theirs.counter >= lock.counter
      && (theirs.counter % 2 === 1 || !confirmed.has(key));
    if (!behind || this.#rankOf(self) === 0 || now - this.#raisedAt < REPEAT_INTERVAL) return;
    this.#raisedAt = now;
    const above = Math.min(theirs.counter, lock.counter + RAISE_LIMIT) + 1;
    access.applyLock({ ...lock, counter: above + 1 - (above % 2) }, true);
    this.#announce();
  }

  /** @param {number} now */
  async tick(now) {
    this.#reviewApplicants(now);
    const { access, keys, send } = this.#party, { serial } = this.#ledger;
    if (serial === 0) return;
    this.#ledger.locking &&= this.#unconfirmed.length > 0;
    const due = this.#members.filter((member) => !equal(member.signer, keys.signer) && this.#isDue(member, now));
    if (due.length === 0) return;
    const to = due.length === this.#members.length - 1 ? [] : due.map(({ identity }) => identity);
    await send({ order: { serial, removed: access.removed, lock: access.lock } }, to);
  }

  /**
   * Forgets those who have left or have the key, and admits those who are expected.
   * @param {number} now
   */
  #reviewApplicants(now) {
    const { seats, access } = this.#party, ledger = this.#ledger;
    for (const [identity, applicant] of this.#applicants) {
      const listed = this.#members.some(({ signer }) => equal(signer, applicant.signer));
      const gone = !seats.has(identity) || now - applicant.heardAt >= APPLICANT_TIMEOUT;
      if (listed || gone || access.verdict(applicant) === "removed") this.#applicants.delete(identity);
    }
    for (const applicant of ledger.expected.length > 0 ? this.#asking : []) {
      const { identity, name } = applicant;
      const visitor = ledger.expected.find((other) =>
        identity.startsWith(other.prefix) && name.startsWith(other.name) && equal(other.lock, access.lock.id));
      if (!visitor) continue;
      ledger.expected = ledger.expected.filter((other) => other !== visitor);
      this.#admit([applicant]);
    }
  }

  /**
   * @param {Member} member
   * @param {number} now
   */
  #isDue(member, now) {
    const { dueAt, interval } = this.#repeats.get(keyOf(member)) ?? { dueAt: now, interval: REPEAT_INTERVAL };
    if (now < dueAt) return false;
    this.#repeats.set(keyOf(member), { dueAt: now + interval, interval: Math.min(2 * interval, REPEAT_LIMIT) });
    return true;
  }
}
