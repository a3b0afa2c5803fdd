// @ts-check
// A room's chat. Every member has every sender's key, so a message is also signed. A private one is first
// encrypted for its reader.
import { decodeKeyMessage, encodeKeyMessage } from "../messages.js";
import { HISTORY_LIMIT } from "./acquaintances.js";
import { EMPTY, concat, equal } from "./bytes.js";
import { CHAT, tagOf } from "./cipher.js";
import { CHAT_RETENTION } from "./keyring.js";
import { describe, isNamed, keyOf, listedName } from "./members.js";
import { MESSAGE_SIZE_LIMIT, sign, verify } from "./wire.js";

/** @import { Outgoing } from "../outbox.js" */
/** @import { Epoch } from "./keyring.js" */
/** @import { Keyed, Named } from "./members.js" */

/**
 * @typedef {{payload: Uint8Array, reader: string}} Copy reader is an identity, or "" for everyone
 * @typedef {{id: string, from: string, author: Keyed, text: string, file: string, readers: number, toHosts: boolean}}
 *   Opened readers is 1 for a private message, and otherwise 0
 * @typedef {{from: string, payload: import("./bytes.js").Bytes, deadline: number, keyed: boolean}} Incoming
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
  /** @type {Incoming[]} */
  #incoming = [];
  /** @type {Map<string, Named>} by identity, as the roster has last had them. A message can outlast its sender. */
  #seen = new Map();
  #party;
  #cipher;
  #cards;
  #on;

  /**
   * @param {import("./agreement.js").Party} party
   * @param {import("./cipher.js").Cipher} cipher
   * @param {import("./cards.js").Cards} cards
   * @param {Handlers} on
   */
  constructor(party, cipher, cards, on) {
    this.#party = party;
    this.#cipher = cipher;
    this.#cards = cards;
    this.#on = on;
  }

  /**
   * @param {Outgoing} message
   * @param {number} now
   */
  write(message, now) { this.#outgoing.push({ message, writtenAt: now }); }

  /** @param {Named[]} seats */
  observe(seats) {
    if (this.#seen.size >= HISTORY_LIMIT) this.#seen.clear();
    for (const seat of seats) this.#seen.set(seat.identity, seat);
  }

  /**
   * @param {string} from the node's word
   * @param {Uint8Array} payload
   * @param {number} now
   */
  receive(from, payload, now) {
    if (payload.length > MESSAGE_SIZE_LIMIT) return;
    const keyed = this.#party.keyring.active.length > 0;
    this.#incoming.push({ from, payload: concat(payload), deadline: now + KEY_TIMEOUT, keyed });
    if (this.#incoming.length > WAITING_LIMIT) this.#giveUp(this.#incoming[0]);
  }

  /** Gives up the unsent messages, which must stay out of the next room. */
  close() {
    for (const { message } of this.#outgoing.splice(0)) this.#on.sealed(message.id, null);
    this.#incoming = [];
  }

  /**
   * Encrypts and decrypts what has a key now.
   * @param {boolean} connected a message waits during an outage, which can hide a removal
   * @param {number} now
   */
  async flush(connected, now) {
    const { keyring, seats } = this.#party;
    for (const entry of connected ? [...this.#outgoing] : []) {
      const epoch = keyring.sending(now), { message, writtenAt } = entry, isPrivate = Boolean(message.to?.length);
      const listed = new Set(epoch?.members.map(({ identity }) => identity));
      const early = now < writtenAt + AUDIENCE_TIMEOUT && [...seats.keys()].some((other) => !listed.has(other));
      if (!epoch || early) break;
      const copies = await (isPrivate ? this.#sealPrivate(epoch, message, now) : this.#sealPublic(epoch, message));
      if (!this.#outgoing.includes(entry) || (!copies && !isPrivate)) break;
      if (!copies && now < writtenAt + KEY_TIMEOUT) continue; // a silent reader holds up no other conversation
      this.#outgoing = this.#outgoing.filter((other) => other !== entry);
      this.#on.sealed(message.id, copies);
    }
    for (const entry of [...this.#incoming]) {
      const ready = this.#seen.has(entry.from) && keyring.receiving(tagOf(entry.payload), CHAT_RETENTION, now).length > 0;
      const message = ready ? await this.#open(entry, now) : null;
      if (!this.#incoming.includes(entry)) continue;
      if (message) {
        this.#incoming = this.#incoming.filter((other) => other !== entry);
        this.#on.opened(message);
      } else if (ready || now >= entry.deadline) {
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
    const { identity, name } = this.#party.self, sender = { identity, name: listedName(name) };
    const signed = await sign(this.#party, { chat: { ...chat, sender, term: epoch.term, epoch: epoch.number } });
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
   * A reader must be listed with the key and the name that they had when the user sent the message.
   * @param {Epoch} epoch
   * @param {Outgoing} message
   * @param {number} now
   * @returns {Promise<Copy[] | null>} null unless it can be encrypted for all its readers now
   */
  async #sealPrivate(epoch, { id, text, file, toHosts, to = [] }, now) {
    const readers = to.flatMap((reader) =>
      epoch.members.find((member) => keyOf(member) === reader.key && isNamed(member, reader)) ?? []);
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
   * The author's signature, the list and the node must agree on who has written it. So neither a key holder nor a node
   * can give it another author, and together they need a key that shows as not compared.
   * @param {Incoming} incoming
   * @param {number} now
   */
  async #open({ from, payload }, now) {
    const opened = await this.#cipher.open(CHAT, payload, EMPTY, now);
    const signed = opened && await verify(this.#party, opened.plaintext), chat = signed?.message.chat;
    if (!opened || !chat?.id || !signed) return null;
    const { sender, epoch: { term, number } } = opened;
    if (!equal(signed.signer, sender.signer) || !equal(chat.term, term) || chat.epoch !== number) return null;
    const named = isNamed(sender, chat.sender) && isNamed(sender, this.#seen.get(from));
    if (!named || !this.#party.access.permits(sender)) return null;
    const { id, box } = chat, content = !box ? chat
      : await this.#cards.unbox(sender.signer, id, box).then((bytes) => decodeKeyMessage(bytes).chat).catch(() => null);
    if (!content) return null;
    const { text, file, toHosts } = content, author = describe(sender);
    return { id, from, author, text: text.slice(0, TEXT_LIMIT), file, readers: box ? 1 : 0, toHosts };
  }
}
