// @ts-check
// All that has access to a call's keys. It runs in a worker, and the page reaches it through Commands and Reports.
import { Acquaintances } from "./acquaintances.js";
import { Agreement } from "./agreement.js";
import { Cards, isCard } from "./cards.js";
import { Cipher } from "./cipher.js";
import { Keyring } from "./keyring.js";
import { SealedChat } from "./sealedchat.js";
import { NO_KEY, statusOf } from "./status.js";
import { contextOf } from "./wire.js";

/** @import { KeyAgreement, Presence } from "./agreement.js" */

/**
 * @typedef {{type: "room", name: string, self: {identity: string, name: string}, presence: Presence}
 *   | {type: "departed", identity: string, removed: boolean}
 *   | {type: "keys", from: string, payload: Uint8Array}
 *   | {type: "write", message: import("../outbox.js").Outgoing}
 *   | {type: "read", payload: Uint8Array}} Command
 *
 * @typedef {{type: "keys", payload: Uint8Array, to: string[]}
 *   | {type: "sealed", id: string, copies: import("./sealedchat.js").Copy[] | null}
 *   | {type: "opened", message: import("./sealedchat.js").Opened}
 *   | {type: "missed"}
 *   | {type: "status", status: import("./status.js").Status}} Report
 *
 * @typedef {object} Room
 * @property {string} name
 * @property {string} identity
 * @property {Uint8Array} context
 * @property {KeyAgreement} agreement
 * @property {SealedChat} chat
 * @property {Cards} cards
 * @property {{from: string, payload: Uint8Array}[]} inbox
 * @property {Presence} presence
 * @property {unknown[]} reported what the last status depended on
 */

/** Two messages from each member. The key agreement repeats what is dropped. */
const INBOX_LIMIT = 400;

export class Vault {
  cipher = new Cipher();
  #acquaintances = new Acquaintances();
  /** @type {Room | undefined} */
  #room;
  #options;

  /**
   * @param {object} options
   * @param {string} options.meeting the ID in the link
   * @param {import("./primitives.js").Primitives} options.keys
   * @param {() => number} options.now
   * @param {(report: Report, room: string) => void} options.report
   */
  constructor(options) { this.#options = options; }

  /**
   * A removal and a change of room take effect before this returns. The rest waits for step.
   * @param {Command} command
   */
  handle(command) {
    const now = this.#options.now();
    if (command.type === "room") {
      const same = this.#room?.name === command.name && this.#room.identity === command.self.identity;
      const room = this.#room = same && this.#room ? this.#room : this.#enter(command.name, command.self);
      room.presence = command.presence;
      room.agreement.observe(command.presence, now);
    }
    const room = this.#room;
    if (!room) return;
    if (command.type === "departed") room.agreement.departed(command.identity, command.removed, now);
    else if (command.type === "keys" && room.inbox.length < INBOX_LIMIT) room.inbox.push(command);
    else if (command.type === "write") room.chat.write(command.message, now);
    else if (command.type === "read") room.chat.receive(command.payload, now);
  }

  /**
   * @param {string} name
   * @param {{identity: string, name: string}} self
   * @returns {Room}
   */
  #enter(name, self) {
    const { meeting, keys } = this.#options, context = contextOf(meeting, name), keyring = new Keyring();
    const report = (/** @type {Report} */ message) => this.#options.report(message, name);
    /** @type {(payload: Uint8Array, to: string[]) => void} */
    const transmit = (payload, to) => report({ type: "keys", payload, to });
    const cards = new Cards({ keys, context }, keyring, transmit);
    this.#room?.chat.close();
    this.#acquaintances.enterRoom();
    this.cipher.keyring = keyring;
    report({ type: "status", status: NO_KEY });
    return {
      name, identity: self.identity, context, cards, inbox: [], reported: [],
      presence: { seats: [], count: 0, connected: false },
      agreement: new Agreement({
        keys, context, self, keyring, transmit, isStranger: (signer) => this.#acquaintances.isStranger(signer),
      }),
      chat: new SealedChat({ keys, context }, this.cipher, cards, {
        sealed: (id, copies) => report({ type: "sealed", id, copies }),
        opened: (message) => report({ type: "opened", message }), missed: () => report({ type: "missed" }),
      }),
    };
  }

  /** Does all that is due. Call it after handle and ten times a second, but never while it runs. */
  async step() {
    const room = this.#room, { now } = this.#options;
    if (!room) return;
    for (const { from, payload } of room.inbox.splice(0)) {
      await (isCard(payload) ? room.cards : room.agreement).receive(from, payload, now());
      await this.#reportChanges(room); // no list may pass unreported, however briefly it lasts
    }
    await room.agreement.tick(now());
    await this.#reportChanges(room);
    if (room === this.#room) await room.chat.flush(room.presence, now());
  }

  /** @param {Room} room */
  async #reportChanges(room) {
    if (room !== this.#room) return;
    const { keyring } = this.cipher, now = this.#options.now(), acquaintances = this.#acquaintances;
    const epochs = keyring.active, sending = keyring.sending(now) !== undefined, inputs = [sending, ...epochs];
    acquaintances.note(epochs, now);
    if (inputs.length === room.reported.length && inputs.every((input, i) => input === room.reported[i])) return;
    room.reported = inputs;
    const status = await statusOf(room.context, epochs, sending, acquaintances.history);
    this.#options.report({ type: "status", status }, room.name);
  }
}
