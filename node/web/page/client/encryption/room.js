// @ts-check
// A page's keys in one room: it passes each message to the part that it concerns, and reports the status.
import { KeyVersion } from "../messages.js";
import { Agreement } from "./agreement.js";
import { Cards } from "./cards.js";
import { Keyring } from "./keyring.js";
import { Orders } from "./orders.js";
import { SealedChat } from "./sealedchat.js";
import { SignedNotes } from "./signednotes.js";
import { listsOf } from "./status.js";
import { contextOf, sign, verify, versionOf } from "./wire.js";

/** @import { Named, Seat } from "./members.js" */
/** @import { Report } from "./vault.js" */

/**
 * @typedef {object} Presence what the node reports
 * @property {Seat[]} seats this page's included. In a crowd, they are incomplete at first.
 * @property {number} count of all participants
 * @property {boolean} connected
 *
 * @typedef {object} Call what all rooms share
 * @property {string} meeting the ID in the link
 * @property {import("./primitives.js").Primitives} keys
 * @property {() => number} now
 * @property {import("./cipher.js").Cipher} cipher
 * @property {import("./access.js").Access} access
 * @property {import("./acquaintances.js").Acquaintances} acquaintances
 * @property {import("./orders.js").Ledger} ledger
 */

/** Three messages from each member. The key agreement repeats what is dropped. */
const INBOX_LIMIT = 600;

export class Room {
  /** @type {{from: string, payload: Uint8Array}[]} */
  #inbox = [];
  /** @type {Map<string, boolean>} by identity, whether each page with another version is newer */
  #incompatible = new Map();
  /** @type {{inputs: unknown[], lists?: import("./status.js").Lists, standing: string}} the last status */
  #reported = { inputs: [], standing: "" };
  #reviewed = 0;
  #connected = false;
  #closed = false;
  #call;
  #report;
  #party;
  #agreement;
  #orders;
  #cards;

  /**
   * @param {Call} call
   * @param {string} name
   * @param {Named} self
   * @param {(report: Report) => void} report
   */
  constructor(call, name, self, report) {
    const { keys, access, acquaintances, cipher } = this.#call = call, context = contextOf(call.meeting, name);
    const keyring = cipher.keyring = new Keyring((member) => access.permits(member));
    this.name = name;
    this.self = self;
    this.#report = report;
    /** @type {import("./agreement.js").Party} */
    const party = {
      keys, context, self, keyring, access, seats: new Map(), first: acquaintances.history.size === 0,
      isStranger: (signer) => acquaintances.isStranger(signer),
      noteApplicant: (applicant) => this.#orders.noteApplicant(applicant, call.now()),
      transmit: (payload, to) => report({ type: "keys", payload, to }),
      async send(message, to) {
        const payload = await sign(party, message);
        party.transmit(payload, to);
        return payload.length + to.join("").length;
      },
    };
    this.#party = party;
    this.#agreement = new Agreement(party);
    this.#orders = new Orders(party, call.ledger);
    this.#cards = new Cards(party);
    this.notes = new SignedNotes(party);
    this.chat = new SealedChat(party, cipher, this.#cards, {
      sealed: (id, copies) => report({ type: "sealed", id, copies }),
      opened: (message) => report({ type: "opened", message }), missed: () => report({ type: "missed" }),
    });
  }

  close() {
    this.#closed = true;
    this.chat.close();
  }

  /** @param {Presence} presence */
  observe(presence) {
    const { seats, access } = this.#party;
    seats.clear();
    for (const seat of presence.seats) seats.set(seat.identity, seat);
    access.observe(seats);
    this.#connected = presence.connected;
    this.#agreement.observe(presence, this.#call.now());
    this.chat.observe(presence.seats);
    this.#review();
  }

  /**
   * @param {string} identity
   * @param {boolean} removed
   */
  departed(identity, removed) {
    const { seats, access, keyring, self } = this.#party;
    if (identity === self.identity) return;
    seats.delete(identity);
    const known = [...this.#call.ledger.history.values(), ...keyring.active.flatMap(({ members }) => members)];
    access.observe(seats);
    if (removed) access.dismiss(identity, known.filter((member) => member.identity === identity));
    this.#agreement.departed(identity, this.#call.now());
    this.#review();
  }

  /** @param {import("./orders.js").Decision} decision */
  decide(decision) {
    this.#orders.decide(decision);
    this.#review();
  }

  /** @param {boolean} on */
  compare(on) { this.#agreement.compare(on); }

  /**
   * @param {string} from
   * @param {Uint8Array} payload of a key message
   */
  receive(from, payload) {
    if (this.#inbox.length < INBOX_LIMIT) this.#inbox.push({ from, payload });
  }

  /** Blocks or frees epochs after a change of access. */
  #review() {
    const { access, keyring } = this.#party;
    if (access.version !== this.#reviewed) keyring.review(this.#call.now());
    this.#reviewed = access.version;
  }

  async step() {
    const { now } = this.#call;
    for (const { from, payload } of this.#inbox.splice(0)) {
      await this.#dispatch(from, payload);
      await this.#reportChanges(); // no list may pass unreported, however briefly it lasts
    }
    if (this.#closed) return;
    if (this.#connected) await this.#orders.tick(now());
    this.#review();
    await this.#agreement.tick(now());
    await this.#reportChanges();
    if (!this.#closed) await this.chat.flush(this.#connected, now());
    if (!this.#closed) await this.notes.flush();
  }

  /**
   * @param {string} from
   * @param {Uint8Array} payload an empty one seeks the key holder
   */
  async #dispatch(from, payload) {
    const { now } = this.#call;
    if (payload.length === 0) return this.#agreement.sought(from, now());
    const signed = await verify(this.#party, payload), version = signed ? KeyVersion.CURRENT : versionOf(payload);
    if (signed) this.#incompatible.delete(from);
    if (version !== KeyVersion.CURRENT && version !== undefined && this.#party.seats.has(from)) {
      this.#incompatible.set(from, version > KeyVersion.CURRENT);
    }
    if (!signed || this.#closed) return undefined;
    const { signer, message } = signed;
    if (message.card) return this.#cards.receive(from, signer, message.card, now());
    if (message.note) {
      const noted = this.notes.read(from, signer, message.note);
      return noted ? this.#report({ type: "noted", ...noted }) : undefined;
    }
    if (!message.order && !message.orderReceipt) return this.#agreement.receive(from, signer, message, now());
    const receipt = this.#orders.receive(from, signer, message, now());
    this.#review();
    return receipt && this.#party.send(receipt, [from]);
  }

  /** @returns {import("./status.js").Standing} */
  #standing() {
    const { keyring, access, seats } = this.#party;
    const incompatible = [...this.#incompatible].flatMap(([identity, newer]) => {
      const seat = seats.get(identity), listed = keyring.latest?.members.some((member) => member.identity === identity);
      if (!seat) this.#incompatible.delete(identity);
      return seat && !listed ? [{ identity, name: seat.name, newer }] : [];
    });
    return {
      sending: keyring.sending(this.#call.now()) !== undefined, locked: access.locked, refused: this.#agreement.refused,
      ...this.#orders.status, incompatible,
    };
  }

  async #reportChanges() {
    if (this.#closed) return;
    this.#review();
    const { keyring, access } = this.#party, { acquaintances, now } = this.#call, last = this.#reported;
    const { active } = keyring, inputs = [access.version, keyring.frozen, ...active], standing = this.#standing();
    acquaintances.note(active, now());
    const same = inputs.length === last.inputs.length && inputs.every((input, i) => input === last.inputs[i]);
    const text = JSON.stringify(standing);
    if (same && text === last.standing) return;
    const lists = (same && last.lists) || await listsOf(this.#party, acquaintances.history);
    this.#reported = { inputs, lists, standing: text };
    this.#report({ type: "status", status: { ...lists, ...standing } });
  }
}
