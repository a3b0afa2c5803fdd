// @ts-check
// Keeps messages, each of one or more reliable packets, until a node has acknowledged them. They survive a new session.

/**
 * @typedef {object} Outgoing a chat message
 * @property {string} id
 * @property {string} text
 * @property {string} [file] describes an attachment; see attachment.js
 * @property {{identity: string, name: string, key?: string}[]} [to] the readers of a private message, with their
 *   keys in an end-to-end encrypted meeting
 * @property {boolean} [toHosts] they are all the hosts and co-hosts
 * @property {boolean} [confirm] the readers' pages are asked to confirm each copy
 *
 * @typedef {object} Entry
 * @property {string} id
 * @property {object[]} packets
 * @property {number} sequence of its last packet in the current session, or 0
 *
 * @typedef {{id: string, delivered: boolean}} Receipt
 */

export class Outbox {
  /** @type {Entry[]} */
  #entries = [];
  #send;
  #onReceipt;
  #withdraw;

  /**
   * @param {(packet: object) => number} send returns the packet's sequence number, or 0 without a connection
   * @param {(receipt: Receipt) => void} onReceipt called once for each message
   * @param {(first: number, last: number) => void} [withdraw] these packets must not be repeated
   */
  constructor(send, onReceipt, withdraw) {
    this.#send = send;
    this.#onReceipt = onReceipt;
    this.#withdraw = withdraw;
  }

  /**
   * The caller limits the number of messages without a receipt.
   * @param {string} id
   * @param {object[]} packets
   */
  add(id, packets) {
    this.#entries.push({ id, packets, sequence: 0 });
  }

  /** Sends what the current session has not carried yet. After a resume, data.js repeats the rest. */
  flush() {
    for (const entry of this.#entries.filter(({ sequence }) => !sequence)) {
      entry.sequence = entry.packets.map((packet) => this.#send(packet)).at(-1) ?? 0;
    }
  }

  /** @param {number} sequence the last packet that would survive the node */
  acknowledge(sequence) {
    this.#settle(this.#entries.filter((entry) => entry.sequence && entry.sequence <= sequence), true);
  }

  /** Gives up the messages, because the node rejects them. */
  forbid() { this.#settle(this.#entries, false); }

  /** Likewise, only those that name their readers. */
  forbidPrivate() {
    this.#settle(this.#entries.filter(({ packets }) => packets.some((p) => "destinationIdentities" in p)), false);
  }

  /** Makes flush send the messages again, in a new session. */
  rejoined() {
    for (const entry of this.#entries) entry.sequence = 0;
  }

  /**
   * @param {Entry[]} settled
   * @param {boolean} delivered
   */
  #settle(settled, delivered) {
    this.#entries = this.#entries.filter((entry) => !settled.includes(entry));
    for (const { id, sequence, packets } of settled) {
      if (!delivered && sequence) this.#withdraw?.(sequence - packets.length + 1, sequence);
      this.#onReceipt({ id, delivered });
    }
  }
}
