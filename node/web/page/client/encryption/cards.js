// @ts-check
// Encrypts a private message for one member. Members exchange their public keys on demand, in signed cards, so neither
// a node nor the key holder can put another key in the place of a listed signer's.
import { decodeKeyEnvelope, decodeKeyMessage } from "../messages.js";
import { equal, hex, vector } from "./bytes.js";
import { MESSAGE_SIZE_LIMIT, sign, verify } from "./wire.js";

/** @import { KeyBox, KeyOffer } from "../messages.js" */
/** @import { Member } from "./members.js" */

/** In ms between two cards to one member. Nodes drop key messages beyond their rate, so a request is repeated. */
const CARD_INTERVAL = 1000;
/** A box has an HPKE context of its own, which wraps one value. */
const ONLY_WRAP = 0;

/**
 * It does not check the signature.
 * @param {Uint8Array} payload of a key message
 */
export function isCard(payload) {
  try {
    return payload.length <= MESSAGE_SIZE_LIMIT && Boolean(decodeKeyMessage(decodeKeyEnvelope(payload).body).card);
  } catch {
    return false;
  }
}

export class Cards {
  /** @type {Map<string, {offer?: KeyOffer, sentAt: number}>} by signature key, only of listed members */
  #known = new Map();
  #signatory;
  #keyring;
  #transmit;

  /**
   * @param {import("./wire.js").Signatory} signatory
   * @param {import("./keyring.js").Keyring} keyring
   * @param {(payload: Uint8Array, to: string[]) => void} transmit
   */
  constructor(signatory, keyring, transmit) {
    this.#signatory = signatory;
    this.#keyring = keyring;
    this.#transmit = transmit;
  }

  get #members() { return this.#keyring.active.flatMap(({ members }) => members); }

  /** @param {Member} member */
  #entryOf({ signer }) {
    const known = this.#known.get(hex(signer));
    if (known) return known;
    const listed = new Set(this.#members.map((member) => hex(member.signer))), entry = { sentAt: -Infinity };
    this.#known = new Map([...this.#known].filter(([key]) => listed.has(key))).set(hex(signer), entry);
    return /** @type {NonNullable<typeof known>} */ (entry);
  }

  /**
   * @param {string} from
   * @param {Uint8Array} payload
   * @param {number} now
   */
  async receive(from, payload, now) {
    const signed = await verify(this.#signatory, payload), card = signed?.message.card;
    const member = signed
      && this.#members.find(({ identity, signer }) => identity === from && equal(signer, signed.signer));
    if (!member || !card) return;
    this.#entryOf(member).offer ??= card.offers.find(({ kem }) => this.#signatory.keys.publicKeys.has(kem));
    if (card.request) await this.#send(member, false, now);
  }

  /**
   * @param {Member} member
   * @param {boolean} request
   * @param {number} now
   */
  async #send(member, request, now) {
    const entry = this.#entryOf(member);
    if (now - entry.sentAt < CARD_INTERVAL) return;
    entry.sentAt = now;
    const offers = [...this.#signatory.keys.publicKeys].map(([kem, publicKey]) => ({ kem, publicKey }));
    this.#transmit(await sign(this.#signatory, { card: { offers, request } }), [member.identity]);
  }

  /**
   * Asks for the cards that the page lacks.
   * @param {Member[]} members
   * @param {number} now
   * @returns {Promise<boolean>} whether it has all
   */
  async collect(members, now) {
    const missing = members.filter((member) => !this.#entryOf(member).offer);
    for (const member of missing) await this.#send(member, true, now);
    return missing.length === 0;
  }

  /**
   * @param {Uint8Array} sender a signature key
   * @param {Uint8Array} reader a signature key
   * @param {string} id of the message
   */
  #info(sender, reader, id) { return vector("maille 1 private", this.#signatory.context, sender, reader, id); }

  /**
   * @param {Member} reader
   * @param {string} id
   * @param {Uint8Array} plaintext
   * @returns {Promise<KeyBox | null>} null without a valid public key
   */
  async box(reader, id, plaintext) {
    const { keys } = this.#signatory, { offer } = this.#entryOf(reader);
    const info = this.#info(keys.signer, reader.signer, id);
    const sealed = offer && await keys.encapsulate(offer.kem, offer.publicKey, info).catch(() => undefined);
    if (!offer || !sealed) return null;
    const wrap = await sealed.channel.wrap(ONLY_WRAP, plaintext);
    return { kem: offer.kem, encapsulation: sealed.encapsulation, wrap };
  }

  /**
   * @param {Uint8Array} sender a signature key
   * @param {string} id
   * @param {KeyBox} box
   * @returns {Promise<Uint8Array>} rejects unless the box is for this page
   */
  async unbox(sender, id, { kem, encapsulation, wrap }) {
    const { keys } = this.#signatory;
    return (await keys.decapsulate(kem, encapsulation, this.#info(sender, keys.signer, id))).unwrap(ONLY_WRAP, wrap);
  }
}
