// The pages of keyworld.mjs with the call's state on top, so that a test can see what their users see. The node can run
// puppets: further vaults with keys of its own, or of a member who works with it.
import { NO_KEY } from "../../../node/web/page/client/encryption/status.js";
import { Roster } from "../../../node/web/page/client/roster.js";
import { receiveMessage } from "../../../node/web/page/state/chat.js";
import { receiveNote, settleMessage } from "../../../node/web/page/state/delivery.js";
import { confirmCode } from "../../../node/web/page/state/encryption.js";
import { confirmDecision, decideOnKeys } from "../../../node/web/page/state/keydecisions.js";
import { TICK, World } from "./keyworld.mjs";
import { TestCall, info } from "./pagecall.mjs";

const infoOf = ({ identity, name, role, label }) => info(identity, {
  name, chatNotes: true,
  attributes: { ...role && { "maille.role": role }, ...label && { "maille.guest": "true", "maille.name": label } },
});

export class Stage extends World {
  /** Says whether the node passes a message on. The default is an honest node's. */
  passes = (sender, receiver) => !sender.puppet && !receiver.puppet;
  /** Returns the roster that the node shows to a page. */
  rosterFor = ({ room }) => [...this.seats.values()].filter(({ identity }) => this.pages.get(identity)?.room === room);
  /** Returns the identity that the node gives as a chat message's sender. */
  attribute = (sender) => sender.self.identity;
  forwardsChat = true;
  route = (message, page) => (this.passes(message.sender, page, message) ? [0] : []);

  get people() { return [...this.pages.values()].filter(({ puppet }) => !puppet); }

  /** Adds a person, or reloads their page. */
  person(identity, options) {
    const page = this.join(identity, options), call = page.call = new TestCall([], { self: infoOf(page.self), keys: NO_KEY });
    call.roster = new Roster(true);
    /** Every notice that the page has shown. */
    page.notices = new Set();
    call.subscribe(({ effects, notices }) => {
      for (const { text } of notices.queue) page.notices.add(text);
      for (const { type, decision, message, to, note } of effects) {
        if (type === "decide") page.vault.handle({ type, decision });
        if (type === "note") page.vault.handle({ type, to, note });
        if (type === "deliverSealed") page.vault.handle({ type: "write", message });
      }
    });
    Object.defineProperty(page, "status", { get: () => call.state.room.keys, set(keys) { call.report({ keys }); } });
    this.inform(page);
    return page;
  }

  /** Adds people one after the other, so that the first is the key holder, and lets them settle. */
  async gather(...people) {
    const pages = [];
    for (const [identity, role] of people.map((person) => person.split(":"))) {
      pages.push(this.person(identity, { role }));
      await this.run(300);
    }
    await this.run(11_000);
    return pages;
  }

  /** Moves people to another room, where they arrive in this order. */
  async move(room, ...pages) {
    for (const page of pages) {
      for (const other of this.people) other.vault.handle({ type: "departed", identity: page.identity });
      page.room = room;
      this.seats.get(page.identity).joinedAtMs = this.now;
      this.stale = true;
      await this.run(1000);
    }
  }

  /** Starts a vault that claims an identity and a name, and considers itself the most senior or the newest. */
  puppet(identity, { senior, role, ...options }) {
    const page = Object.assign(this.start(identity, options), { puppet: true });
    page.seat = { ...page.self, role, joinedAtMs: senior ? -1 : Infinity };
    this.pages.set(Symbol(identity), page);
    this.inform(page);
    return page;
  }

  addressees({ from, to }) {
    return [...this.pages.values()].filter(({ identity }) => identity !== from && (!to.length || to.includes(identity)));
  }

  inform(page) {
    const roster = this.rosterFor(page), others = roster.filter(({ identity }) => identity !== page.identity);
    const own = page.seat ?? { ...roster.find(({ identity }) => identity === page.identity), ...page.self };
    super.inform(page, [own, ...others]);
    page.call?.join(infoOf(own), others.map(infoOf), { name: page.room, recovering: !page.connected });
  }

  run(ms, afterTick) {
    return super.run(ms, () => {
      for (const page of this.pages.values()) {
        for (const report of page.reports.splice(0)) this.#handle(page, report);
        page.call?.wait(TICK);
      }
      return afterTick?.();
    });
  }

  #handle(page, { type, message, id, copies, from, note }) {
    if (type === "noted") page.call?.update(receiveNote, from, note);
    if (type === "sealed") page.call?.update(settleMessage, { id, delivered: copies !== null });
    if (type === "opened") page.call?.update(receiveMessage, message);
    for (const { payload } of (this.forwardsChat && copies) || []) {
      // Every page gets every copy, since a node need not respect the reader.
      const readers = [...this.pages.values()].filter((other) => other !== page);
      for (const reader of readers) reader.vault.handle({ type: "read", from: this.attribute(page), payload });
    }
  }
}

/** Does what the moderation panel does, with a node that answers that it has succeeded. */
export function order({ call }, decision, confirmation) {
  call.update(decideOnKeys, decision);
  if (confirmation) call.update(confirmDecision, confirmation);
}

export const wasTold = ({ notices }, text) => [...notices].some((notice) => notice.includes(text));

export const warningOf = ({ call }) => call.state.keys.warning.text;

/**
 * Compares the code as docs/encryption.md says. Those who speak must read one code, and be exactly the names in it.
 * Returns whether they have confirmed.
 */
export function compare(pages, accomplices = []) {
  const names = [...pages, ...accomplices].map(({ self }) => self.name).sort().join(), [{ status: { code } }] = pages;
  const agree = ({ status }) => code && status.code === code && status.covered.map(({ name }) => name).sort().join() === names;
  if (!pages.every(agree)) return false;
  for (const { call, status } of pages) call.update(confirmCode, status.covered);
  return true;
}
