// @ts-check
// Keeps the user's chat messages until a node has acknowledged them, and repeats them for pages that had to rejoin.
import { write } from "../chat.js";

/** A page that has started a new session sends, on this topic, for how many ms it may have missed messages. */
const GAP_TOPIC = "maille.chat.gap";
const PENDING_LIMIT = 20, HISTORY_LIMIT = 50;
/** In ms. Data can stop well before the page notices, and a request takes time to arrive. */
const GAP_MARGIN = 30_000;
/** In ms. For this long after its own return, a page repeats its request to those who return later. */
const GAP_TIMEOUT = 600_000;
/** In bytes. */
const REQUEST_SIZE = 16;

/**
 * @typedef {object} Message
 * @property {string} id
 * @property {string} text
 * @property {number} timestamp
 * @property {"pending" | "sent" | "failed"} delivery
 * @property {number} sequence of its last packet in the current session, or 0
 * @property {number} sentAt
 *
 * @typedef {object} Packet
 * @property {string} participantIdentity
 * @property {string} participantSid
 * @property {string[]} destinationIdentities
 * @property {{topic?: string, payload: Uint8Array}} [user]
 */

export class Outbox {
  /** @type {Message[]} */
  #messages = [];
  /** @type {Map<string, {since: number, answered: string}>} by identity: when it was first seen, and its last session that asked */
  #participants = new Map();
  #gap = { from: 0, until: -Infinity, announced: true };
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
    const message = { id, text, timestamp: now, delivery: "pending", sequence: 0, sentAt: -Infinity };
    this.#messages = [...this.#messages, message].slice(-HISTORY_LIMIT);
    this.#onChange(message);
    return true;
  }

  /**
   * Sends what the current session has not carried yet. After a resume, data.js repeats the rest.
   * @param {number} now
   */
  flush(now) {
    this.#gap.announced ||= this.#request([], now) > 0;
    for (const message of this.#pending.filter(({ sequence }) => !sequence)) {
      message.sequence = this.#write(message, []);
      if (message.sequence) message.sentAt = now;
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

  /**
   * @param {number} heardAt when the previous session last worked
   * @param {number} now
   */
  rejoined(heardAt, now) {
    for (const message of this.#pending) message.sequence = 0;
    this.#gap = { from: now < this.#gap.until ? this.#gap.from : heardAt - GAP_MARGIN, until: now + GAP_TIMEOUT, announced: false };
    for (const participant of this.#participants.values()) participant.answered = ""; // the answer may have been lost
  }

  /**
   * @param {Iterable<string>} identities
   * @param {number} now
   */
  see(identities, now) {
    for (const identity of identities) if (!this.#participants.has(identity)) this.#participants.set(identity, { since: now, answered: "" });
  }

  /**
   * Answers a page that has rejoined, once per session, and never with messages from before it first joined.
   * @param {Packet} packet
   * @param {number} now
   */
  read({ user, participantIdentity, participantSid, destinationIdentities }, now) {
    const participant = this.#participants.get(participantIdentity);
    if (user?.topic !== GAP_TOPIC || user.payload.length > REQUEST_SIZE || !participant || participant.answered === participantSid) return;
    participant.answered = participantSid;
    const from = Math.max(participant.since, now - Number(new TextDecoder().decode(user.payload)));
    for (const message of this.#messages) if (message.delivery !== "failed" && message.sentAt >= from) this.#write(message, [participantIdentity]);
    if (!destinationIdentities.length && now < this.#gap.until) this.#request([participantIdentity], now);
  }

  /**
   * @param {string[]} destinationIdentities
   * @param {number} now
   */
  #request(destinationIdentities, now) {
    return this.#send({ destinationIdentities, user: { topic: GAP_TOPIC, payload: new TextEncoder().encode(String(Math.ceil(now - this.#gap.from))) } });
  }

  /**
   * @param {Message} message
   * @param {string[]} destinationIdentities
   */
  #write({ text, id, timestamp }, destinationIdentities) {
    return write(text, id, timestamp).map((packet) => this.#send({ ...packet, destinationIdentities })).at(-1) ?? 0;
  }
}
