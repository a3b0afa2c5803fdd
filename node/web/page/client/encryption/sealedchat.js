// @ts-check
// A room's chat. Every member has every sender's key, so a message is also signed. A private one is first
// encrypted for its reader.
import { decodeKeyMessage, encodeKeyMessage } from "../messages.js";
import { EMPTY, concat, equal } from "./bytes.js";
import { CHAT, tagOf } from "./cipher.js";
import { CHAT_RETENTION } from "./keyring.js";
import { listedName } from "./members.js";
import { MESSAGE_SIZE_LIMIT, sign, verify } from "./wire.js";

/** @import { Outgoing } from "../outbox.js" */
/** @import { Epoch } from "./keyring.js" */

/**
 * @typedef {{payload: Uint8Array, reader: string}} Copy reader is an identity, or "" for everyone
 * @typedef {{id: string, from: string, text: string, file: string, readers: number, toHosts: boolean}} Opened readers
 *   is 1 for a private message, and otherwise 0
 *
 * @typedef {object} Handlers
 * @property {(id: string, copies: Copy[] | null) => void} sealed null if the message will not be sent
 * @property {(message: Opened) => void} opened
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
  /** @type {{message: Outgoing, writtenAt: number}[]} the page limits their number */
  #outgoing = [];
  /** @type {{payload: import("./bytes.js").Bytes, deadline: number, keyed: boolean}[]} */
  #incoming = [];
  #signatory;
  #cipher;
  #cards;
  #on;

  /**
   * @param {import("./wire.js").Signatory} signatory
   * @param {import("./cipher.js").Cipher} cipher
   * @param {import("./cards.js").Cards} cards
   * @param {Handlers} on
   */
  constructor(signatory, cipher, cards, on) {
    this.#signatory = signatory;
    this.#cipher = cipher;
    this.#cards = cards;
    this.#on = on;
  }

  /**
   * @param {Outgoing} message
   * @param {number} now
   */
  write(message, now) { this.#outgoing.push({ message, writtenAt: now }); }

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
    for (const { message } of this.#outgoing.splice(0)) this.#on.sealed(message.id, null);
    this.#incoming = [];
  }

  /**
   * Encrypts and decrypts what has a key now.
   * @param {import("./agreement.js").Presence} presence a message waits during an outage, which can hide a removal
   * @param {number} now
   */
  async flush({ connected, seats }, now) {
    const { keyring } = this.#cipher;
    for (const entry of connected ? [...this.#outgoing] : []) {
      const epoch = keyring.sending(now), { message, writtenAt } = entry, isPrivate = Boolean(message.to?.length);
      const listed = new Set(epoch?.members.map(({ identity }) => identity));
      const early = now < writtenAt + AUDIENCE_TIMEOUT && seats.some(({ identity }) => !listed.has(identity));
      if (!epoch || early) break;
      const copies = await (isPrivate ? this.#sealPrivate(epoch, message, now) : this.#sealPublic(epoch, message));
      if (!this.#outgoing.includes(entry) || (!copies && !isPrivate)) break;
      if (!copies && now < writtenAt + KEY_TIMEOUT) continue; // a silent reader holds up no other conversation
      this.#outgoing = this.#outgoing.filter((other) => other !== entry);
      this.#on.sealed(message.id, copies);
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

  /**
   * @param {Epoch} epoch
   * @param {import("../messages.js").KeyMessageInit["chat"]} chat
   * @returns {Promise<Uint8Array | null>} null if a removal has blocked the epoch
   */
  async #seal(epoch, chat) {
    const signed = await sign(this.#signatory, { chat: { ...chat, term: epoch.term, epoch: epoch.number } });
    return this.#cipher.seal(epoch, CHAT, concat(signed), EMPTY);
  }

  /**
   * @param {Epoch} epoch
   * @param {Outgoing} message
   */
  async #sealPublic(epoch, { id, text, file }) {
    const payload = await this.#seal(epoch, { id, text, file });
    return payload && [{ payload, reader: "" }];
  }

  /**
   * A reader must be listed under the name that the user has seen, because a node can swap two names in its roster.
   * @param {Epoch} epoch
   * @param {Outgoing} message
   * @param {number} now
   * @returns {Promise<Copy[] | null>} null unless it can be encrypted for all its readers now
   */
  async #sealPrivate(epoch, { id, text, file, toHosts, to = [] }, now) {
    const readers = to.flatMap(({ identity, name }) =>
      epoch.members.find((member) => member.identity === identity && member.name === listedName(name)) ?? []);
    const ready = readers.length === to.length && await this.#cards.collect(readers, now);
    if (!ready) return null;
    const plaintext = encodeKeyMessage({ chat: { text, file, toHosts } }), copies = [];
    for (const reader of readers) {
      const box = await this.#cards.box(reader, id, plaintext), payload = box && await this.#seal(epoch, { id, box });
      if (!payload) return null;
      copies.push({ payload, reader: reader.identity });
    }
    return copies;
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
    const { id, box } = chat, content = !box ? chat
      : await this.#cards.unbox(sender.signer, id, box).then((bytes) => decodeKeyMessage(bytes).chat).catch(() => null);
    if (!content) return null;
    const { text, file, toHosts } = content;
    return { id, from: sender.identity, text: text.slice(0, TEXT_LIMIT), file, readers: box ? 1 : 0, toHosts };
  }
}
