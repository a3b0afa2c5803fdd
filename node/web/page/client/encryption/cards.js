// @ts-check
// Encrypts a private message for one member. Members exchange their public keys on demand, in signed cards, so neither
// a node nor the key holder can put another key in the place of a listed signer's.
import { vector } from "./bytes.js";
import { isNamed, keyOf, listedName } from "./members.js";

/** @import { KeyBox, KeyCard, KeyOffer } from "../messages.js" */
/** @import { Member } from "./members.js" */

/** In ms between two cards to one member. Nodes drop key messages beyond their rate, so a request is repeated. */
const CARD_INTERVAL = 1000;
/** A box has an HPKE context of its own, which wraps one value. */
const ONLY_WRAP = 0;

export class Cards {
  /** @type {Map<string, {offer?: KeyOffer, sender?: Member, sentAt: number}>} by key, only of listed members */
  #known = new Map();
  #party;

  /** @param {import("./agreement.js").Party} party */
  constructor(party) { this.#party = party; }

  get #members() { return this.#party.keyring.active.flatMap(({ members }) => members); }

  /** @param {Member} member */
  #entryOf(member) {
    const known = this.#known.get(keyOf(member));
    if (known) return known;
    const listed = new Set(this.#members.map(keyOf)), entry = { sentAt: -Infinity };
    this.#known = new Map([...this.#known].filter(([key]) => listed.has(key))).set(keyOf(member), entry);
    return /** @type {NonNullable<typeof known>} */ (entry);
  }

  /**
   * @param {string} from
   * @param {Uint8Array} signer
   * @param {KeyCard} card
   * @param {number} now
   */
  async receive(from, signer, card, now) {
    const member = this.#members.find((other) =>
      other.identity === from && keyOf(other) === keyOf({ signer }) && isNamed(other, card.sender));
    if (!member) return;
    const entry = this.#entryOf(member);
    entry.offer = card.offers.find(({ kem }) => this.#party.keys.publicKeys.has(kem));
    entry.sender = card.sender;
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
    const { keys, self: { identity, name }, send } = this.#party, sender = { identity, name: listedName(name) };
    const offers = [...keys.publicKeys].map(([kem, publicKey]) => ({ kem, publicKey }));
    await send({ card: { offers, request, sender } }, [member.identity]);
  }

  /** @param {Member} member whose card must be signed under the name that the list gives them */
  #offerOf(member) {
    const { offer, sender } = this.#entryOf(member);
    return isNamed(member, sender) ? offer : undefined;
  }

  /**
   * Asks for the cards that the page lacks.
   * @param {Member[]} members
   * @param {number} now
   * @returns {Promise<boolean>} whether it has all
   */
  async collect(members, now) {
    const missing = members.filter((member) => !this.#offerOf(member));
    for (const member of missing) await this.#send(member, true, now);
    return missing.length === 0;
  }

  /**
   * @param {Uint8Array} sender a signature key
   * @param {Uint8Array} reader a signature key
   * @param {string} id of the message
   */
  #info(sender, reader, id) { return vector("maille 2 private", this.#party.context, sender, reader, id); }

  /**
   * @param {Member} reader
   * @param {string} id
   * @param {Uint8Array} plaintext
   * @returns {Promise<KeyBox | null>} null without a valid public key
   */
  async box(reader, id, plaintext) {
    const { keys } = this.#party, offer = this.#offerOf(reader);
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
    const { keys } = this.#party;
    return (await keys.decapsulate(kem, encapsulation, this.#info(sender, keys.signer, id))).unwrap(ONLY_WRAP, wrap);
  }
}
