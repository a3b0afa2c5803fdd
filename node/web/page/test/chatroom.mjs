// Several calls in one room, whose chat travels as encoded packets over a network that a test controls.
import assert from "node:assert/strict";
import { notePacket } from "../client/chatnote.js";
import { ParticipantState, decodeData, encodeData } from "../client/messages.js";
import { chooseRecipient, editDraft, sendDraft } from "../state/composer.js";
import { settleMessage } from "../state/delivery.js";
import { Inbox } from "../state/inbox.js";
import { restoreDrafts } from "../state/unsent.js";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

Object.defineProperty(navigator, "languages", { value: ["en-GB"], configurable: true });

/** In ms: each packet takes one step. */
const STEP = 100;

/** Returns an identity of the meeting service. */
export const guest = (person, tab = "a") => `guest-${person.padEnd(16, "a")}-${tab}`;

export const textsOf = ({ state }) => state.chat.messages.map(({ text }) => text);
export const deliveriesOf = ({ state }) => state.chat.messages.map(({ delivery }) => delivery);

export class ChatRoom {
  /** By identity. */
  pages = new Map();
  /** Reports whether a message or a note gets through. */
  passes = () => true;
  /** The readers of each copy that a page has sent. */
  copies = [];
  #infos = new Map();
  #count = 0;

  /** Adds a page, or reloads it. options.drafts is what the tab's storage has. */
  join(identity, { drafts = {}, ...options } = {}) {
    const entry = { chatNotes: true, sid: `PA_${++this.#count}`, joinedAtMs: this.#count, ...options };
    this.pages.delete(identity);
    this.#infos.delete(identity);
    for (const other of this.pages.values()) other.change(identity, entry);
    const page = new TestCall([...this.#infos].map(([id, each]) => info(id, each)), { self: info(identity, entry) });
    page.inbox = new Inbox(page, assert.fail);
    page.update(restoreDrafts, JSON.parse(JSON.stringify(drafts)));
    this.#infos.set(identity, entry);
    this.pages.set(identity, page);
    return page;
  }

  change(identity, options) {
    for (const page of this.pages.values()) page.change(identity, { ...this.#infos.get(identity), ...options });
  }

  leave(identity) {
    this.pages.delete(identity);
    this.change(identity, { state: ParticipantState.DISCONNECTED });
    this.#infos.delete(identity);
  }

  /** The text is also the ID. */
  say(page, recipient, text) {
    const named = ["everyone", "hosts"].includes(recipient);
    page.update(chooseRecipient, named ? recipient : { identity: recipient, name: this.#infos.get(recipient).name ?? "" });
    page.update(editDraft, text);
    page.update(sendDraft, text);
  }

  run(ms, afterStep = () => {}) {
    for (let elapsed = 0; elapsed < ms; elapsed += STEP) {
      for (const [from, page] of this.pages) {
        for (const effect of page.effects.splice(0)) this.#carry(from, page, effect);
        page.wait(STEP);
      }
      afterStep();
    }
  }

  #carry(from, page, { type, id, packets, to, note }) {
    if (type !== "deliver" && type !== "note") return;
    const all = packets ?? [notePacket(to, note)], readers = all[0].destinationIdentities ?? [...this.pages.keys()];
    if (packets) this.copies.push(readers);
    for (const reader of readers.filter((other) => other !== from && this.passes(from, other, type))) {
      for (const packet of all) {
        this.pages.get(reader)?.inbox.receive(decodeData(encodeData({ ...packet, participantIdentity: from })));
      }
    }
    if (packets) page.update(settleMessage, { id, delivered: true });
  }
}
