// @ts-check
// The hellos that wait for the key holder's answer.
import { equal } from "./bytes.js";
import { MEMBER_LIMIT, isListable, isNamed } from "./members.js";

/** @import { KeyHello } from "../messages.js" */
/** @import { Party } from "./agreement.js" */

/**
 * @typedef {object} Application
 * @property {import("./members.js").Member} member
 * @property {KeyHello} hello
 * @property {number} receivedAt
 * @property {boolean} hasList the sender has the list or has been sent it, and follows its changes
 * @property {boolean} refused the sender has been told that it needs an admission
 */

/** In ms, for which a hello waits for the roster to have its sender. */
const SEAT_TIMEOUT = 10_000;
/** In ms. No uplink holds a message for longer. */
const QUEUE_TIMEOUT = 120_000;

export class Applications {
  /** @type {Map<string, Application>} by identity, the oldest first */
  #waiting = new Map();
  /** @type {Map<string, {signer: Uint8Array, clock: number}>} by identity, the last list or welcome for each */
  #served = new Map();
  #party;

  /** @param {Party} party */
  constructor(party) { this.#party = party; }

  /**
   * The key holder's messages arrive in order. So a sender who has seen no stamp from after the last answer may still
   * get that answer, and a second one would only delay the others'.
   * @param {Uint8Array} signer
   * @param {KeyHello} hello
   * @param {number} now
   */
  add(signer, hello, now) {
    const { identity, name, kem, seen, hasList } = hello, member = { signer, identity, name, kem };
    const served = this.#served.get(identity), underway = served && equal(served.signer, signer) && seen <= served.clock;
    const full = this.#waiting.size >= 2 * MEMBER_LIMIT && !this.#waiting.has(identity);
    if (underway || full || !isListable(member)) return;
    this.#waiting.set(identity, { member, hello, receivedAt: now, hasList, refused: false });
  }

  /**
   * Returns those whose sender the roster has under the same name.
   * @param {import("./access.js").Verdict} verdict
   */
  with(verdict) {
    const { seats, access } = this.#party;
    return [...this.#waiting.values()]
      .filter(({ member }) => isNamed(member, seats.get(member.identity)) && access.verdict(member) === verdict);
  }

  /** @param {Application} application */
  remove({ member }) { this.#waiting.delete(member.identity); }

  /**
   * @param {Application} application whose sender has been sent a list or a welcome
   * @param {number} clock
   */
  noteServed({ member: { identity, signer } }, clock) { this.#served.set(identity, { signer, clock }); }

  /** @param {number} now */
  expire(now) {
    for (const [identity, { receivedAt }] of this.#waiting) {
      if (now - receivedAt >= SEAT_TIMEOUT && !this.#party.seats.has(identity)) this.#waiting.delete(identity);
    }
    for (const [identity, { clock }] of this.#served) if (now - clock >= QUEUE_TIMEOUT) this.#served.delete(identity);
  }
}
