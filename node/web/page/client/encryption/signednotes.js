// @ts-check
// Signs and verifies the notes about private messages, so that no node can confirm one in its reader's place.
import { cleanNote } from "../chatnote.js";
import { equal } from "./bytes.js";
import { keyOf } from "./members.js";

/** @import { Note, Peer } from "../chatnote.js" */

/** The page repeats a note that gets no answer. */
const QUEUE_LIMIT = 20;

export class SignedNotes {
  /** @type {{to: Peer, note: Note}[]} */
  #outgoing = [];
  #party;

  /** @param {import("./agreement.js").Party} party */
  constructor(party) { this.#party = party; }

  /** @param {Peer} peer */
  #memberOf({ identity, key }) {
    return this.#party.keyring.active.flatMap(({ members }) => members)
      .find((member) => member.identity === identity && keyOf(member) === key);
  }

  /**
   * @param {Peer} to
   * @param {Note} note
   */
  write(to, note) {
    if (this.#outgoing.length < QUEUE_LIMIT) this.#outgoing.push({ to, note });
  }

  async flush() {
    for (const { to, note } of this.#outgoing.splice(0)) {
      const member = this.#memberOf(to);
      if (member) await this.#party.send({ note: { ...note, addressee: member.signer } }, [to.identity]);
    }
  }

  /**
   * @param {string} identity the node's word
   * @param {Uint8Array} signer
   * @param {import("../messages.js").ChatNote} note
   * @returns {{from: Peer, note: Note} | null} null unless a listed member has signed it for this page
   */
  read(identity, signer, note) {
    const from = { identity, key: keyOf({ signer }) };
    const valid = this.#memberOf(from) && equal(note.addressee, this.#party.keys.signer);
    return valid ? { from, note: cleanNote(note) } : null;
  }
}
