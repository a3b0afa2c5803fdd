// @ts-check
// A room's chat. Every member has every sender's key, so a message is also signed.
import { EMPTY, concat, equal } from "./bytes.js";
import { CHAT, tagOf } from "./cipher.js";
import { CHAT_RETENTION } from "./keyring.js";
import { MESSAGE_SIZE_LIMIT, sign, verify } from "./wire.js";

/**
 * @typedef {object} Handlers
 * @property {(id: string, payload: Uint8Array | null) => void} sealed null if the message will not be sent
 * @property {(message: {id: string, from: string, text: string}) => void} opened
 * @property {() => void} missed a message has stayed unreadable, although the page had a key when it arrived
 */

/** In ms, for which a message waits for its key. That is longer than an election takes. */
const KEY_TIMEOUT = 20_000;
/** In ms, for which a message waits until everyone present has the key. */
const AUDIENCE_TIMEOUT = 3000;
/** The messages that wait. */
const WAITING_LIMIT = 100;
/** In UTF-16 code units, as in client/chat.js. */
const TEXT_LIMIT = 16 << 10;

export class SealedChat {
  /** @type {{id: string, text: string, deadline: number}[]} the page limits their number */
  #outgoing = [];
  /** @type {{payload: import("./bytes.js").Bytes, deadline: number, keyed: boolean}[]} */
  #incoming = [];
  #signatory;
  #cipher;
  #on;

  /**
   * @param {import("./wire.js").Signatory} signatory
   * @param {import("./cipher.js").Cipher} cipher
   * @param {Handlers} on
   */
  constructor(signatory, cipher, on) {
    this.#signatory = signatory;
    this.#cipher = cipher;
    this.#on = on;
  }

  /**
   * @param {string} id
   * @param {string} text
   * @param {number} now
   */
  write(id, text, now) { this.#outgoing.push({ id, text, deadline: now + AUDIENCE_TIMEOUT }); }

  /**
   * @param {Uint8Array} payload
   * @param {number} now
   */
  receive(payload, now) {
    if (payload.length > MESSAGE_SIZE_LIMIT) return;
    const keyed = this.#cipher.keyring.active.length > 0;
    this.#incoming.push({ payload: concat(payload), deadline: now + KEY_TIMEOUT, keyed });
    if (this.#incoming.length > WAITING_LIMIT) this.#giveUp(this.#incoming[0]);
  }

  /** Gives up the unsent messages, which must stay out of the next room. */
  close() {
    for (const { id } of this.#outgoing.splice(0)) this.#on.sealed(id, null);
    this.#incoming = [];
  }

  /**
   * Encrypts and decrypts what has a key now.
   * @param {import("./agreement.js").Presence} presence a message waits during an outage, which can hide a removal
   * @param {number} now
   */
  async flush({ connected, seats }, now) {
    const cipher = this.#cipher, { keyring } = cipher;
    for (const entry of connected ? [...this.#outgoing] : []) {
      const epoch = keyring.sending(now);
      const listed = new Set(epoch?.members.map(({ identity }) => identity)), { id, text, deadline } = entry;
      if (!epoch || (now < deadline && seats.some(({ identity }) => !listed.has(identity)))) break;
      const signed = await sign(this.#signatory, { chat: { id, text, term: epoch.term, epoch: epoch.number } });
      const payload = await cipher.seal(epoch, CHAT, concat(signed), EMPTY);
      if (!payload || this.#outgoing[0] !== entry) break;
      this.#outgoing.shift();
      this.#on.sealed(id, payload);
    }
    for (const entry of [...this.#incoming]) {
      const hasKey = keyring.receiving(tagOf(entry.payload), CHAT_RETENTION, now).length > 0;
      const message = hasKey ? await this.#open(entry.payload, now) : null;
      if (!this.#incoming.includes(entry)) continue;
      if (message) {
        this.#incoming = this.#incoming.filter((other) => other !== entry);
        this.#on.opened(message);
      } else if (hasKey || now >= entry.deadline) {
        this.#giveUp(entry);
      }
    }
  }

  /** @param {{keyed: boolean}} entry */
  #giveUp(entry) {
    this.#incoming = this.#incoming.filter((other) => other !== entry);
    if (entry.keyed) this.#on.missed();
  }

  /**
   * @param {import("./bytes.js").Bytes} payload
   * @param {number} now
   */
  async #open(payload, now) {
    const opened = await this.#cipher.open(CHAT, payload, EMPTY, now);
    const signed = opened && await verify(this.#signatory, opened.plaintext), chat = signed?.message.chat;
    if (!opened || !chat?.id || !signed) return null;
    const { sender, epoch: { term, number } } = opened;
    if (!equal(signed.signer, sender.signer) || !equal(chat.term, term) || chat.epoch !== number) return null;
    return { id: chat.id, from: sender.identity, text: chat.text.slice(0, TEXT_LIMIT) };
  }
}
