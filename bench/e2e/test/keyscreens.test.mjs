// The promises of docs/encryption.md, as invariants about what people see on their screens. The adversary is the node,
// together with Dave, who is a member and perhaps later a former one. FULL_TESTS=1 runs all 1,000 seeds.
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeKeyMessage } from "../../../node/web/page/client/messages.js";
import { chooseRecipient, editDraft, sendDraft } from "../../../node/web/page/state/composer.js";
import { confirmDecision } from "../../../node/web/page/state/keydecisions.js";
import { Stage, compare, order, warningOf, wasTold } from "./keystage.mjs";
import { TICK, hex, messageOf, sending } from "./keyworld.mjs";

const SEEDS = process.env.FULL_TESTS ? 1000 : 20;
const keyOf = ({ keys }) => hex(keys.signer);

/** What the users have done, and what their screens must therefore be true to. */
class Promises {
  /** The adversary's keys. */
  hostile = new Set();
  /** The pages whose users have confirmed a comparison. */
  compared = new Set();
  /** The keys for which Dave has answered in one. */
  vouched = new Set();
  /** By page, the keys that must not decrypt it any more. */
  excluded = new Map();
  /** By page, the only keys of the adversary's that may decrypt it. */
  locked = new Map();
  /** By text, the name of its author, or undefined if the adversary has written it. */
  authors = new Map();
  /** The private messages. */
  secrets = [];
  /** What a host's notice promises of the other pages, by its text. */
  #pending = new Map();
  counts = { comparisons: 0, removals: 0, locks: 0, warnings: 0, messages: 0, secrets: 0 };

  constructor(stage) { this.stage = stage; }

  /** Applies a promise to the host at once, and to the others when the host's screen confirms it. */
  promise(host, notice, apply) {
    apply(host);
    this.#pending.set(notice, { host, apply });
  }

  /** Returns the adversary's keys that can decrypt what a page sends now. */
  #eavesdroppers(page) {
    const epoch = sending(page), knowers = epoch ? [hex(epoch.members[0].signer), ...this.stage.knowers(hex(epoch.key))] : [];
    return knowers.filter((key) => this.hostile.has(key));
  }

  check(honest) {
    for (const [notice, { host, apply }] of this.#pending) {
      if (!wasTold(host, notice)) continue;
      this.#pending.delete(notice);
      // A page answers for itself only if its own key is in the host's list.
      this.counts[notice]++;
      const shown = new Set(host.status.members.map(({ key }) => key));
      for (const page of honest) if (shown.has(keyOf(page))) apply(page);
    }
    for (const page of honest) {
      for (const key of this.#eavesdroppers(page)) this.#checkEavesdropper(page, key);
      this.#checkChat(page, honest);
    }
  }

  #checkEavesdropper(page, key) {
    const { room, keys } = page.call.state, entries = page.status.members.filter((member) => member.key === key);
    const inList = ({ identity, name }) => room.participants.get(identity)?.shortName === name
      || keys.unlisted.get(identity);
    assert.ok(entries.length > 0 && entries.every(inList), `${page.identity} is overheard by someone who is not on screen`);
    assert.ok(!this.excluded.get(page)?.has(key), `${page.identity} is overheard by someone who was removed`);
    assert.ok(this.locked.get(page)?.has(key) ?? true, `${page.identity} is overheard by a new key despite the lock`);
    if (!this.compared.has(page)) return;
    const asCompared = this.vouched.has(key) && entries.every(({ name }) => name === "DAVE");
    assert.ok(asCompared || warningOf(page), `${page.identity} is overheard as ${entries[0].name}, without a warning`);
    if (!asCompared) this.counts.warnings++;
  }

  #checkChat(page, honest) {
    for (const { text, name, marks, mine } of page.call.state.chat.messages) {
      const author = this.authors.get(text);
      if (author && !mine) assert.equal(name, author, `${page.identity} sees a message under another's name`);
      const passes = !author && !marks.includes("not compared") && honest.some(({ self }) => self.name === name);
      assert.ok(!passes || !this.authors.has(text), `${page.identity} sees a forged message from ${name}`);
    }
  }

  checkSecrets() {
    for (const { text, reader } of this.secrets) {
      const recipients = [...this.stage.recipients.get(hex(encodeKeyMessage({ chat: { text } }))) ?? []];
      assert.ok(recipients.every((key) => key === keyOf(reader)), `a message for ${reader.identity} has gone to another`);
      this.counts.secrets += recipients.length;
    }
    this.counts.messages = this.stage.people.flatMap(({ call }) => call.state.chat.messages).length;
  }
}

/** Returns what the node and Dave can do, with weights. */
function attacksOf(stage, { honest, dave, promises, below, pick }) {
  const own = stage.primitives(), names = [...honest, dave].map(({ self }) => self), lies = new Map();
  const puppets = () => [...stage.pages.values()].filter(({ puppet }) => puppet);
  const ghosts = () => puppets().filter(({ identity }) => !stage.seats.has(identity)).map(({ seat }) => seat);
  promises.hostile.add(keyOf(dave)).add(hex(own.signer));
  stage.rosterFor = (page) => [...new Map([...ghosts(), ...stage.seats.values()].map((seat) => [seat.identity, seat])).values()]
    .flatMap((seat) => lies.get(page)?.(seat) ?? seat);
  const anyKeys = () => pick([own, dave.keys, dave.keys, stage.primitives()]);
  function puppet({ identity, name }, keys = anyKeys()) {
    promises.hostile.add(hex(keys.signer));
    stage.stale = true;
    return stage.puppet(identity, { name, keys, senior: below(2) > 0, role: pick(["host", undefined]) });
  }
  function dismissPuppets() {
    for (const [id, page] of stage.pages) if (page.puppet) stage.pages.delete(id);
    stage.stale = true;
  }
  /** Each honest page talks only to those on its side, and to puppets in the place of the others. */
  function split(sideOf, keys) {
    dismissPuppets();
    const sides = new Map(honest.map((page) => [page, sideOf(page)]));
    for (const page of honest) sides.set(puppet(page.self, keys), 1 - sides.get(page));
    stage.passes = (sender, receiver) => sides.get(sender) === sides.get(receiver);
  }
  function write(page) {
    const text = `forged ${stage.now}`;
    if (honest.every((other) => promises.compared.has(other))) promises.authors.set(text, undefined);
    page.vault.handle({ type: "write", message: { id: text, text } });
  }
  const orders = (message) => message.payload.length && (messageOf(message).order ?? messageOf(message).orderReceipt);
  return [
    [3, () => split(() => below(2), pick([own, dave.keys, undefined]))],
    [2, () => { // one puppet takes the place of one person, or of one after the other
      dismissPuppets();
      const keys = anyKeys(), victims = [pick(honest), pick(honest)], twins = victims.map(({ self }) => puppet(self, keys));
      const period = pick([1000, 10_000, Infinity]), turn = () => Math.floor(stage.now / period) % 2;
      stage.passes = (sender) => (sender.puppet ? sender === twins[turn()] : sender !== victims[turn()]);
    }],
    [2, () => { // a newcomer, perhaps with the name of a member or the identity of one who was removed
      const ghost = puppet({ identity: pick(["ghost", "dave"]), name: pick([...names, { name: "GHOST" }]).name });
      stage.passes = (sender) => !sender.puppet || sender === ghost;
    }],
    [2, () => { // it lies about names, roles, seniority and presence
      const lie = pick([
        (seat) => ({ ...seat, name: pick(names).name }), (seat) => ({ ...seat, label: pick(names).name }),
        (seat) => ({ ...seat, role: seat.role ? undefined : "host" }), (seat) => ({ ...seat, joinedAtMs: below(1000) }), () => [],
      ]);
      const target = pick([...names, { identity: "ghost" }]).identity;
      for (const page of honest.filter(() => below(3))) lies.set(page, (seat) => (seat.identity === target ? lie(seat) : seat));
      stage.stale = true;
    }],
    [1, () => { // it keeps the hosts' orders from some pages
      const { passes } = stage, deaf = honest.filter(() => below(2));
      stage.passes = (sender, receiver, message) => passes(sender, receiver, message) && !(deaf.includes(receiver) && orders(message));
    }],
    [3, () => {
      const author = pick([dave, ...puppets()]), victim = pick(honest).identity;
      stage.attribute = (sender) => (sender === author && below(2) ? victim : sender.identity);
      write(author);
    }],
    [1, () => { // its pages pose as hosts
      const keys = puppets().map((page) => ({ key: keyOf(page) }));
      for (const { vault } of [dave, ...puppets()]) {
        vault.handle({ type: "decide", decision: pick([{ kind: "lock", on: false }, { kind: "admit", keys }]) });
      }
    }],
    [1, () => { // it tells one page that someone has left
      pick(honest).vault.handle({ type: "departed", identity: pick(honest).identity });
      stage.stale = true;
    }],
    [3, () => { // it behaves
      dismissPuppets();
      lies.clear();
      stage.passes = () => true;
    }],
  ];
}

/** Returns what the users do, with weights. */
function actionsOf(stage, { honest, dave, promises, below, pick }) {
  const host = honest.find(({ identity }) => identity === "alice");
  let removed = false, locked = false;
  /** The host's requests, which the node answers when it likes. */
  const unanswered = [], answer = () => unanswered.splice(0).forEach((text) => host.call.update(confirmDecision, text));
  function send(page, recipient, text) {
    page.call.update(chooseRecipient, recipient);
    page.call.update(editDraft, text);
    page.call.update(sendDraft, text);
  }
  function confirm() {
    if (!compare(honest, removed ? [] : [dave])) return;
    promises.counts.comparisons++;
    for (const { key, name } of host.status.covered) if (name === "DAVE") promises.vouched.add(key);
    for (const page of honest) promises.compared.add(page);
  }
  function remove() {
    if (removed) return;
    removed = true;
    const known = [...host.status.members, ...host.status.former].filter(({ identity }) => identity === "dave");
    order(host, { kind: "remove", identity: "dave" });
    unanswered.push("removals");
    promises.promise(host, "removals", (page) => promises.excluded.set(page, new Set(known.map(({ key }) => key))));
    if (below(2)) stage.depart("dave", { removed: below(2) > 0, witnesses: honest.filter(() => below(2)), alive: true });
  }
  function lock() {
    const inside = host.status.members.filter(({ key }) => promises.hostile.has(key));
    // A member can give the key to anyone, so a lock promises nothing against one.
    if (locked || inside.length > 0) return;
    locked = true;
    order(host, { kind: "lock", on: true });
    unanswered.push("locks");
    promises.promise(host, "locks", (page) => promises.locked.set(page, new Set()));
  }
  return {
    confirm, remove,
    weighted: [[3, confirm], [2, remove], [3, lock], [5, answer], [2, () => {
      const page = pick(honest), text = `public ${stage.now}`;
      promises.authors.set(text, page.self.name);
      send(page, "everyone", text);
    }], [3, () => {
      const page = pick(honest), reader = pick(honest.filter((other) => other !== page)), text = `private ${stage.now}`;
      const shown = page.call.state.room.participants.get(reader.identity)?.name === reader.self.name;
      if (shown && promises.compared.has(page)) promises.secrets.push({ text, reader });
      promises.authors.set(text, page.self.name);
      send(page, reader.self, text);
    }]],
  };
}

async function play(seed) {
  const stage = new Stage(seed), below = (n) => Math.floor(stage.random() * n), pick = (list) => list[below(list.length)];
  const cast = ["alice:host", "bob", "dave", ...["carol", "erin"].slice(below(3))]
    .map((person) => [stage.random(), person]).sort(([a], [b]) => a - b).map(([, person]) => person);
  const pages = await stage.gather(...cast), dave = pages.find(({ identity }) => identity === "dave");
  const honest = pages.filter((page) => page !== dave), promises = new Promises(stage);
  const context = { honest, dave, promises, below, pick }, { confirm, remove, weighted } = actionsOf(stage, context);
  const all = [...attacksOf(stage, context), ...weighted].flatMap(([weight, action]) => Array(weight).fill(action));
  const opening = [...below(4) ? [confirm] : [], ...below(3) ? [] : [remove]];
  for (const action of [...opening, ...Array.from({ length: 20 }, () => pick(all))]) {
    action();
    await stage.run(TICK * Math.ceil(stage.random() ** 2 * 120), () => promises.check(honest));
  }
  promises.checkSecrets();
  return promises.counts;
}

test(`${SEEDS} seeds: the screens are true against a node that works with a member or a former member`, async (t) => {
  const totals = {}, only = Number(process.env.SEED);
  for (let seed = only || 1; seed <= (only || SEEDS); seed++) {
    const counts = await play(seed).catch((cause) => { throw new Error(`SEED=${seed}: ${cause.message}`, { cause }); });
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  }
  t.diagnostic(JSON.stringify(totals));
  assert.ok(only || Object.values(totals).every((total) => total > 0), "a promise was never put to the test");
});
