// @ts-check
// Keeps the user's chat messages until a node has acknowledged them.
import { write } from "./chat.js";

const PENDING_LIMIT = 20;

/**
 * @typedef {object} Message
 * @property {string} id
 * @property {string} text
 * @property {number} timestamp
 * @property {"pending" | "sent" | "failed"} delivery
 * @property {number} sequence of its last packet in the current session, or 0
 * @property {number} sentAt when the room first carried it, or 0
 */

export class Outbox {
  /** @type {Message[]} */
  #messages = [];
  #send;
  #onChange;

  /**
   * @param {(packet: object) => number} send returns the packet's sequence number, or 0 without a connection
   * @param {(message: Message) => void} onChange
   */
  constructor(send, onChange) {
    this.#send = send;
    this.#onChange = onChange;
  }

  get #pending() { return this.#messages.filter(({ delivery }) => delivery === "pending"); }

  /**
   * @param {string} id
   * @param {string} text
   * @param {number} now
   * @returns {boolean} false if too many messages are pending
   */
  add(id, text, now) {
    if (this.#pending.length >= PENDING_LIMIT) return false;
    /** @type {Message} */
    const message = { id, text, timestamp: now, delivery: "pending", sequence: 0, sentAt: 0 };
    this.#messages = [...this.#pending, message];
    this.#onChange(message);
    return true;
  }

  /**
   * Sends what the current session has not carried yet. After a resume, data.js repeats the rest.
   * @param {number} now
   */
  flush(now) {
    for (const message of this.#pending.filter(({ sequence }) => !sequence)) {
      message.sequence = write(message.text, message.id, message.timestamp).map(this.#send).at(-1) ?? 0;
      if (message.sequence) message.sentAt ||= now;
    }
  }

  /** @param {number} sequence the last packet that would survive the node */
  acknowledge(sequence) {
    for (const message of this.#pending) {
      if (message.sequence && message.sequence <= sequence) this.#onChange(Object.assign(message, { delivery: "sent" }));
    }
  }

  /** Gives up the pending messages, because the node rejects them. */
  forbid() {
    for (const message of this.#pending) this.#onChange(Object.assign(message, { delivery: "failed" }));
  }

  /** Makes flush send the pending messages again, in a new session. */
  rejoined() {
    for (const message of this.#pending) message.sequence = 0;
  }
}
