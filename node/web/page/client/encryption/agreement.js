// @ts-check
// The key agreement of one room (docs/encryption-protocol.md). This file elects the key holder, whose side is term.js;
// the others' side is membership.js. It is a pure model: time, randomness and cryptography are arguments.
import { EMPTY, equal } from "./bytes.js";
import { isSenior } from "./members.js";
import { Membership } from "./membership.js";
import { Term } from "./term.js";
import { sign, verify } from "./wire.js";

/** @import { KeyMessageInit, KeyStamp } from "../messages.js" */
/** @import { Keyring } from "./keyring.js" */
/** @import { Seat } from "./members.js" */

/**
 * All that another protocol, such as MLS, would have to implement. It gets the roster and messages, and fills a
 * Keyring. Times are in ms on a monotonic clock. A call of receive or tick must end before the next one starts.
 * @typedef {object} KeyAgreement
 * @property {(presence: Presence, now: number) => void} observe
 * @property {(identity: string, removed: boolean, now: number) => void} departed
 * @property {(from: string, payload: Uint8Array, now: number) => Promise<void>} receive from is the node's word
 * @property {(now: number) => Promise<void>} tick after every other call, and ten times a second
 *
 * @typedef {object} Presence what the node reports
 * @property {Seat[]} seats this page's included. In a crowd, they are incomplete at first.
 * @property {number} count of all participants
 * @property {boolean} connected
 *
 * @typedef {object} Setup
 * @property {import("./primitives.js").Primitives} keys
 * @property {Uint8Array} context
 * @property {{identity: string, name: string}} self
 * @property {Keyring} keyring
 * @property {(signer: Uint8Array) => boolean} isStranger as in acquaintances.js
 * @property {(payload: Uint8Array, to: string[]) => void} transmit to nobody in particular means to all
 *
 * @typedef {Setup & {seats: Map<string, Seat>, send: (message: KeyMessageInit, to: string[]) => Promise<void>}} Party
 */

/** In ms without a heartbeat, after which the key holder counts as lost. That is four heartbeats. */
const SILENCE_TIMEOUT = 10_000;
/** In ms. */
const SEEK_INTERVAL = 1000;
/**
 * In ms. A page without a key holder waits for an answer, and then gives each of the first few who are senior to it a
 * turn. They can all have been on one failed node, so the others follow in quick succession.
 */
const ANSWER_TIMEOUT = 400, TURN_TIME = 1000, TURN_LIMIT = 3, STAGGER_TIME = 20;

/** @implements {KeyAgreement} */
export class Agreement {
  /** @type {Term | Membership | undefined} */
  #role;
  /** @type {Party} */
  #party;
  #count = 0;
  #connected = false;
  /** When connected last changed. */
  #since = 0;
  /** Since when the page has had no key holder. */
  #vacantAt = 0;
  #soughtAt = -Infinity;
  /** The identity of the key holder that has fallen silent. */
  #silent = "";

  /** @param {Setup} setup */
  constructor(setup) {
    this.#party = {
      ...setup, seats: new Map(), send: async (message, to) => setup.transmit(await sign(setup, message), to),
    };
  }

  /**
   * @param {Presence} presence
   * @param {number} now
   */
  observe({ seats, count, connected }, now) {
    const party = this.#party;
    party.seats.clear();
    for (const seat of seats) {
      party.seats.set(seat.identity, seat);
      party.keyring.readmit(seat.identity);
    }
    this.#count = count;
    if (connected === this.#connected) return;
    // The others have elected a successor by now, and keep it.
    if (connected && this.#role instanceof Term && now - this.#since >= SILENCE_TIMEOUT) this.#vacate(now);
    this.#connected = connected;
    this.#since = now;
  }

  /**
   * A removal takes effect before this returns.
   * @param {string} identity
   * @param {boolean} removed
   * @param {number} now
   */
  departed(identity, removed, now) {
    const { seats, keyring, self } = this.#party, role = this.#role;
    if (identity === self.identity) return;
    seats.delete(identity);
    if (removed) keyring.exclude(identity, now);
    if (role instanceof Term) role.departed(identity);
    else if (role?.stamp.holder === identity) this.#vacate(now);
  }

  /** @param {number} now */
  #vacate(now, silent = "") {
    this.#role = undefined;
    this.#vacantAt = now;
    this.#silent = silent;
  }

  /**
   * @param {string} from
   * @param {Uint8Array} payload an empty one seeks the key holder
   * @param {number} now
   */
  async receive(from, payload, now) {
    const signed = payload.length ? await verify(this.#party, payload) : null, role = this.#role;
    if (!payload.length && role instanceof Term) role.sought(from);
    if (!signed) return;
    const { signer, message } = signed, { hello, stamp } = message;
    if (hello?.identity === from && role instanceof Term) role.greeted({ signer, hello });
    if (stamp?.holder === from) await this.#membershipFor(signer, stamp, now)?.receive(message, stamp, now);
  }

  /**
   * Decides whether to follow the sender of a stamp.
   * @param {Uint8Array} signer
   * @param {KeyStamp} stamp
   * @param {number} now
   */
  #membershipFor(signer, stamp, now) {
    const party = this.#party, { seats, self } = party, role = this.#role, candidate = seats.get(stamp.holder);
    const followed = role instanceof Membership ? role : undefined;
    const sameSigner = followed?.stamp.holder === stamp.holder && equal(followed.signer, signer);
    if (sameSigner && equal(followed.stamp.term, stamp.term)) return followed;
    if (!candidate || stamp.holder === self.identity) return undefined;
    if (sameSigner && stamp.clock <= followed.stamp.clock) return undefined; // an earlier term
    const incumbent = role && (followed?.stamp.holder ?? self.identity);
    const outranked = incumbent && incumbent !== stamp.holder && !isSenior(candidate, seats.get(incumbent));
    // A newcomer who has heard nobody must not take over from those who know each other.
    const upstart = party.isStranger(signer) && !isSenior(candidate, seats.get(self.identity));
    if (outranked && role instanceof Term) role.sought(stamp.holder);
    if (outranked || upstart) return undefined;
    this.#role = new Membership(party, signer, stamp, now);
    return this.#role;
  }

  /** @param {number} now */
  async tick(now) {
    const role = this.#role;
    this.#party.keyring.prune(now);
    if (!this.#connected) return;
    if (role instanceof Membership && now - Math.max(role.heardAt, this.#since) >= SILENCE_TIMEOUT) {
      this.#vacate(now, role.stamp.holder);
    }
    if (!this.#role && now >= Math.max(this.#vacantAt, this.#since) + this.#claimDelay()) {
      this.#role = new Term(this.#party);
    }
    if (this.#role) return this.#role.tick(now);
    if (now - this.#soughtAt < SEEK_INTERVAL) return;
    this.#soughtAt = now;
    this.#party.transmit(EMPTY, []);
  }

  #claimDelay() {
    const { seats, self } = this.#party, own = seats.get(self.identity);
    if (this.#count <= 1) return 0;
    const rank = [...seats.values()].filter((seat) => seat.identity !== this.#silent && isSenior(seat, own)).length;
    return ANSWER_TIMEOUT + Math.min(rank, TURN_LIMIT) * TURN_TIME + rank * STAGGER_TIME;
  }
}
