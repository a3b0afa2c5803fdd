// @ts-check
// The key agreement of one room (docs/encryption-protocol.md). This file elects the key holder, whose side is term.js;
// the others' side is membership.js. It is a pure model: time, randomness and cryptography are arguments.
import { EMPTY, equal } from "./bytes.js";
import { isSenior } from "./members.js";
import { Membership, helloOf } from "./membership.js";
import { Term } from "./term.js";

/** @import { KeyMessage, KeyMessageInit, KeyStamp } from "../messages.js" */
/** @import { Member, Seat } from "./members.js" */

/**
 * @typedef {object} Party a page in one room. Times are in ms on its monotonic clock.
 * @property {import("./primitives.js").Primitives} keys
 * @property {Uint8Array} context
 * @property {import("./members.js").Named} self
 * @property {Map<string, Seat>} seats by identity, this page's included. In a crowd, they are incomplete at first.
 * @property {import("./keyring.js").Keyring} keyring
 * @property {import("./access.js").Access} access
 * @property {boolean} first it is the page's first room. Others are entered by many at once.
 * @property {(signer: Uint8Array) => boolean} isStranger as in acquaintances.js
 * @property {(applicant: Member) => void} noteApplicant as in orders.js
 * @property {(payload: Uint8Array, to: string[]) => void} transmit to nobody in particular means to all
 * @property {(message: KeyMessageInit, to: string[]) => Promise<number>} send signs it, and returns its size in bytes
 */

/** In ms without a stamp, after which the key holder counts as lost, and the same while someone needs a key. */
const SILENCE_TIMEOUT = 10_000, URGENT_TIMEOUT = 2000;
/** In ms without a stamp, after which a successor is accepted. It is shorter, because pages differ in their delay. */
const DOUBT_TIME = 1600;
/** In ms. */
const SEEK_INTERVAL = 500;
/**
 * In ms. A page without a key holder waits for an answer, and then gives each of the first few who are senior to it a
 * turn. They can all have been on one failed node, so the others follow in quick succession.
 */
const ANSWER_TIMEOUT = 400, TURN_TIME = 500, TURN_LIMIT = 3, STAGGER_TIME = 20;
/** In ms, for which a key holder that has resigned waits for its successor's stamp. */
const RESIGNATION_TIME = 3000;
/** The messages of an abandoned term that are kept, so that a page that returns to it has missed no key. */
const LATE_LIMIT = 32;

/** A call of receive or tick must end before the next one starts. */
export class Agreement {
  /** @type {Term | Membership | undefined} */
  #role;
  /** @type {{membership: Membership, late: KeyMessage[]} | undefined} the term that this page has given up on */
  #abandoned;
  #alone = false;
  #connected = false;
  /** When connected last changed. */
  #since = 0;
  /** Since when the page has had no key holder, or one that counts as lost; otherwise Infinity. */
  #vacantAt = 0;
  #soughtAt = -Infinity;
  /** When the page has sent a hello to whoever is the key holder. */
  #greetedAt = Infinity;
  /** When another page has last sought the key holder. */
  #wantedAt = -Infinity;
  #party;

  /** @param {Party} party */
  constructor(party) { this.#party = party; }

  /** The page waits for a host's admission. */
  get refused() { return this.#role instanceof Membership && this.#role.refused; }

  /**
   * @param {{count: number, connected: boolean}} presence count is that of all participants
   * @param {number} now
   */
  observe({ count, connected }, now) {
    this.#alone = count <= 1;
    if (connected === this.#connected) return;
    // The others have elected a successor by now, and keep it.
    if (connected && this.#role instanceof Term && now - this.#since >= SILENCE_TIMEOUT) this.#assume(undefined, now);
    this.#connected = connected;
    this.#since = now;
  }

  /**
   * @param {string} identity of another participant
   * @param {number} now
   */
  departed(identity, now) {
    const role = this.#role;
    if (role instanceof Term) role.departed(identity);
    else if (role?.stamp.holder === identity) this.#assume(undefined, now);
  }

  /** @param {boolean} on the user compares the security code */
  compare(on) {
    if (this.#role instanceof Term) this.#role.freeze(on);
  }

  /**
   * @param {string} identity of a participant who seeks the key holder. If that was them, they have reloaded.
   * @param {number} now
   */
  sought(identity, now) {
    const role = this.#role;
    this.#wantedAt = now;
    if (role instanceof Term) role.sought(identity);
    else if (role?.stamp.holder === identity) this.#assume(undefined, now);
  }

  /**
   * @param {Term | Membership | undefined} role
   * @param {number} now
   */
  #assume(role, now) {
    this.#role = role;
    this.#vacantAt = role ? Infinity : now;
    this.#party.keyring.frozen = undefined;
  }

  /**
   * @param {string} from the node's word
   * @param {Uint8Array} signer
   * @param {KeyMessage} message
   * @param {number} now
   */
  async receive(from, signer, message, now) {
    const role = this.#role, { hello, stamp } = message;
    if (hello && hello.identity !== from) return;
    if (role instanceof Term) role.receive(signer, message, now);
    else if (hello && role?.stamp.locked && equal(hello.term, role.stamp.term)) {
      this.#party.noteApplicant({ signer, identity: from, name: hello.name, kem: hello.kem });
    }
    if (stamp?.holder !== from) return;
    const followed = role instanceof Membership && equal(role.signer, signer) && role.stamp.holder === from;
    if (followed && equal(role.stamp.term, stamp.term)) return role.receive(message, stamp, now);
    if (followed && stamp.clock <= role.stamp.clock) return; // an earlier term
    return this.#hearRival(signer, message, stamp, now);
  }

  /**
   * @param {Uint8Array} signer
   * @param {KeyMessage} message of another term than the page's
   * @param {KeyStamp} stamp its stamp
   * @param {number} now
   */
  async #hearRival(signer, message, stamp, now) {
    const role = this.#role, { signer: former, stamp: last } = this.#abandoned?.membership ?? {};
    const same = former && last?.holder === stamp.holder && equal(former, signer) && equal(last.term, stamp.term);
    const abandoned = same ? this.#abandoned : undefined;
    if (abandoned && abandoned.late.length < LATE_LIMIT) abandoned.late.push(message);
    if (!this.#prefers(signer, stamp, abandoned?.membership.stamp, now)) {
      if (role instanceof Term) role.challenged(now);
      return;
    }
    if (abandoned) this.#abandoned = undefined;
    const greetedAt = this.#party.keyring.latest ? now : Math.min(this.#greetedAt, now);
    const membership = abandoned?.membership ?? new Membership(this.#party, signer, stamp, greetedAt, now);
    await this.#replace(membership, now);
    if (abandoned) await membership.resume(now);
    for (const next of new Set([...abandoned?.late ?? [], message])) await membership.receive(next, next.stamp ?? stamp, now);
  }

  /**
   * @param {Membership} membership
   * @param {number} now
   */
  #silenceOf({ heardAt }, now) { return now - Math.max(heardAt, this.#since); }

  /**
   * Decides whether to follow the sender of another term's stamp.
   * @param {Uint8Array} signer
   * @param {KeyStamp} stamp
   * @param {KeyStamp | undefined} abandoned the last one before the page gave up on that term
   * @param {number} now
   */
  #prefers(signer, { holder, contest }, abandoned, now) {
    const { seats, self, isStranger } = this.#party, role = this.#role, candidate = seats.get(holder);
    if (!candidate || holder === self.identity || !this.#tolerates(signer, holder)) return false;
    // A newcomer who has heard nobody must not take over from those who know each other.
    if (isStranger(signer) && !isSenior(candidate, seats.get(self.identity))) return false;
    if (!role || (role instanceof Membership && this.#silenceOf(role, now) >= DOUBT_TIME)) return true;
    // The late stamps of a slow key holder must not undo its replacement.
    const mistaken = role instanceof Term && now - role.startedAt >= TURN_TIME && role.lonely;
    if (abandoned && contest <= abandoned.contest && !mistaken) return false;
    const incumbent = role instanceof Term ? self.identity : role.stamp.holder;
    return incumbent === holder || isSenior(candidate, seats.get(incumbent));
  }

  /**
   * A senior key holder would never follow this page. So the page follows it even without an admission, and then asks
   * its user, since it encrypts nothing for such a key.
   * @param {Uint8Array} signer
   * @param {string} identity
   */
  #tolerates(signer, identity) {
    const { seats, self, access } = this.#party, verdict = access.verdict({ signer, identity });
    return verdict === "permitted" || (verdict === "waiting" && isSenior(seats.get(identity), seats.get(self.identity)));
  }

  /**
   * @param {Term | Membership | undefined} role
   * @param {number} now
   */
  async #replace(role, now) {
    const previous = this.#role;
    this.#assume(role, now);
    if (previous instanceof Membership && (!role || this.#silenceOf(previous, now) >= DOUBT_TIME)) {
      const { holder, term } = previous.stamp;
      this.#abandoned = { membership: previous, late: [] };
      await this.#party.send({ farewell: { term } }, [holder]);
    }
  }

  /** @param {number} now */
  async tick(now) {
    const { access, keyring, transmit } = this.#party, role = this.#role;
    keyring.prune(now);
    if (!this.#connected || access.expelled) return;
    if (role instanceof Term && role.deserted) this.#assume(undefined, now + RESIGNATION_TIME);
    if (role instanceof Membership) await this.#watch(role, now);
    if (this.#vacantAt < Infinity && now >= Math.max(this.#vacantAt, this.#since) + this.#claimDelay()) {
      await this.#replace(new Term(this.#party, now), now);
    }
    if (this.#role) return this.#role.tick(now);
    if (now - this.#soughtAt < SEEK_INTERVAL || keyring.latest) return; // a successor announces itself to all
    this.#soughtAt = now;
    transmit(EMPTY, []);
    if (!this.#party.first || this.#alone || this.#greetedAt < Infinity) return;
    this.#greetedAt = now;
    const [kem] = this.#party.keys.publicKeys.keys();
    await this.#party.send({ hello: helloOf(this.#party, kem, now) }, []); // this saves a round trip to the key holder
  }

  /**
   * Notes whether the key holder is still of use.
   * @param {Membership} membership
   * @param {number} now
   */
  async #watch(membership, now) {
    const { signer, stamp: { holder } } = membership, silence = this.#silenceOf(membership, now);
    const wanted = () => this.#wantedAt > membership.heardAt || this.#needsKey();
    const lost = silence >= SILENCE_TIMEOUT || (silence >= URGENT_TIMEOUT && wanted());
    this.#vacantAt = lost ? Math.min(this.#vacantAt, now) : Infinity;
    if (!this.#tolerates(signer, holder)) await this.#replace(undefined, now);
  }

  /** Reports whether someone present lacks a key to encrypt with. */
  #needsKey() {
    const { keyring: { latest }, seats } = this.#party, listed = new Set(latest?.members.map(({ identity }) => identity));
    return latest?.blockedAt !== Infinity || [...seats.keys()].some((identity) => !listed.has(identity));
  }

  #claimDelay() {
    const { seats, self, keyring, access } = this.#party, own = seats.get(self.identity), role = this.#role;
    if (this.#alone) return 0;
    const out = new Set(keyring.latest?.members.filter((member) => !access.permits(member)).map((m) => m.identity));
    if (role instanceof Membership) out.add(role.stamp.holder);
    const rank = [...seats.values()].filter((seat) => !out.has(seat.identity) && isSenior(seat, own)).length;
    return (role ? 0 : ANSWER_TIMEOUT) + Math.min(rank, TURN_LIMIT) * TURN_TIME + rank * STAGGER_TIME;
  }
}
