// @ts-check
// All that has access to a call's keys. It runs in a worker, and the page reaches it through Commands and Reports.
import { Access } from "./access.js";
import { Acquaintances } from "./acquaintances.js";
import { Cipher } from "./cipher.js";
import { newLedger } from "./orders.js";
import { Room } from "./room.js";
import { NO_KEY } from "./status.js";

/** @import { Note, Peer } from "../chatnote.js" */

/**
 * @typedef {{type: "room", name: string, self: import("./members.js").Named, presence: import("./room.js").Presence}
 *   | {type: "departed", identity: string, removed: boolean}
 *   | {type: "decide", decision: import("./orders.js").Decision}
 *   | {type: "compare", on: boolean}
 *   | {type: "keys", from: string, payload: Uint8Array}
 *   | {type: "write", message: import("../outbox.js").Outgoing}
 *   | {type: "note", to: Peer, note: Note}
 *   | {type: "read", from: string, payload: Uint8Array}} Command from is the node's word
 *
 * @typedef {{type: "keys", payload: Uint8Array, to: string[]}
 *   | {type: "sealed", id: string, copies: import("./sealedchat.js").Copy[] | null}
 *   | {type: "opened", message: import("./sealedchat.js").Opened}
 *   | {type: "noted", from: Peer, note: Note}
 *   | {type: "missed"}
 *   | {type: "status", status: import("./status.js").Status}} Report
 */

export class Vault {
  cipher = new Cipher();
  /** @type {Room | undefined} */
  #room;
  /** @type {import("./room.js").Call} */
  #call;
  #report;

  /**
   * @param {object} options
   * @param {string} options.meeting the ID in the link
   * @param {import("./primitives.js").Primitives} options.keys
   * @param {() => number} options.now
   * @param {(report: Report, room: string) => void} options.report
   */
  constructor({ meeting, keys, now, report }) {
    const acquaintances = new Acquaintances(), ledger = newLedger(acquaintances.history);
    this.#call = { meeting, keys, now, cipher: this.cipher, access: new Access(keys.signer), acquaintances, ledger };
    this.#report = report;
  }

  /**
   * A removal, a lock and a change of room take effect before this returns. The rest waits for step.
   * @param {Command} command
   */
  handle(command) {
    if (command.type === "room") return this.#enter(command.name, command.self).observe(command.presence);
    const room = this.#room, now = this.#call.now();
    switch (command.type) {
      case "departed": return room?.departed(command.identity, command.removed);
      case "decide": return room?.decide(command.decision);
      case "compare": return room?.compare(command.on);
      case "keys": return room?.receive(command.from, command.payload);
      case "write": return room?.chat.write(command.message, now);
      case "note": return room?.notes.write(command.to, command.note);
      case "read": return room?.chat.receive(command.from, command.payload, now);
    }
  }

  /**
   * The lists have the user's name, so under another one the page starts again.
   * @param {string} name
   * @param {import("./members.js").Named} self
   */
  #enter(name, self) {
    const room = this.#room;
    if (room?.name === name && room.self.identity === self.identity && room.self.name === self.name) return room;
    room?.close();
    this.#call.acquaintances.enterRoom();
    this.#report({ type: "status", status: { ...NO_KEY, locked: this.#call.access.locked } }, name);
    this.#room = new Room(this.#call, name, self, (report) => this.#report(report, name));
    return this.#room;
  }

  /** Does all that is due. Call it after handle and ten times a second, but never while it runs. */
  async step() { await this.#room?.step(); }
}
