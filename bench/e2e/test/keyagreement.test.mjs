// The key agreement of end-to-end encrypted meetings: its promises as invariants under random schedules and a hostile
// server, and the attacks that docs/encryption-protocol.md names. FULL_TESTS=1 runs all 1,000 seeds.
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY, equal, vector } from "../../../node/web/page/client/encryption/bytes.js";
import { AUDIO } from "../../../node/web/page/client/encryption/cipher.js";
import { CLASSICAL } from "../../../node/web/page/client/encryption/kem.js";
import { readHeader } from "../../../node/web/page/client/encryption/sframe.js";
import { Receiver } from "../../../node/web/page/client/encryption/streams.js";
import { contextOf, sign } from "../../../node/web/page/client/encryption/wire.js";
import { encodeKeyEnvelope, encodeKeyMessage } from "../../../node/web/page/client/messages.js";
import { TICK, World, hears, hex, listed, messageOf, sending } from "./keyworld.mjs";

const SEEDS = process.env.FULL_TESTS ? 1000 : 24;
/** In ms. The longest delay of a message, and then enough for the lease and an election. */
const DELAY_LIMIT = 20_000, RECOVERY_TIME = 45_000;
const SAMPLE = Uint8Array.of(1, 2, 3);

const sizeOf = (seed) => (seed % 100 === 25 ? 150 : seed % 20 === 0 ? 40 : 2 + (seed % 9));

class Invariants {
  /** For each epoch key, the list that the first page to hold it has. */
  #lists = new Map();
  #checked = new WeakSet();
  #nonces = new Set();
  /** The list, by code. */
  #covered = new Map();
  /** For each page, the signature keys of those whose removal it has been told. */
  #removed = new WeakMap();
  /** For each signature key, the epoch keys that existed when it was made. */
  #earlier = new Map();

  constructor(world) { this.world = world; }

  joined(page) { this.#earlier.set(hex(page.keys.signer), this.#lists.size); }

  removed(page, witnesses) {
    for (const witness of witnesses) this.#removed.set(witness, [...this.#removed.get(witness) ?? [], page]);
    this.checkRemovals();
  }

  checkRemovals() {
    for (const page of this.world.pages.values()) {
      const key = sending(page)?.key, list = key && this.#listOf(sending(page));
      for (const { keys, identity } of key ? this.#removed.get(page) ?? [] : []) {
        assert.ok(!list.signers.has(hex(keys.signer)), `${page.identity} encrypts for ${identity}, who was removed`);
      }
    }
  }

  #listOf(epoch) {
    epoch.hex ??= hex(epoch.key);
    if (!this.#lists.has(epoch.hex)) {
      const signers = new Set(epoch.members.map(({ signer }) => hex(signer)));
      this.#lists.set(epoch.hex, { signers, order: this.#lists.size, members: epoch.members });
    }
    return this.#lists.get(epoch.hex);
  }

  async check(sender) {
    for (const page of this.world.pages.values()) {
      for (const epoch of page.vault.cipher.keyring.active.filter((candidate) => !this.#checked.has(candidate))) {
        const { members } = this.#listOf(epoch);
        const same = ({ identity, signer }, i) => identity === members[i].identity && equal(signer, members[i].signer);
        assert.ok(epoch.members.length === members.length && epoch.members.every(same), "two lists for one key");
        assert.equal(hex(members[epoch.position].signer), hex(page.keys.signer));
        this.#checked.add(epoch);
      }
    }
    this.checkRemovals();
    if (sender) this.#checkStatus(sender);
    const epoch = sender && sending(sender);
    const frame = epoch && await sender.vault.cipher.seal(epoch, AUDIO, SAMPLE, EMPTY);
    if (!frame) return;
    const { keyID, counter } = readHeader(frame), nonce = `${epoch.hex} ${keyID} ${counter}`;
    assert.ok(!this.#nonces.has(nonce), `the nonce ${nonce} repeats`);
    this.#nonces.add(nonce);
  }

  /** What the user sees is true of the key that encrypts. */
  #checkStatus(page) {
    const { members } = sending(page) ?? {}, { status } = page, shown = new Set(status.members.map(({ key }) => key));
    if (!members) return;
    assert.ok(members.every(({ signer }) => shown.has(hex(signer))), "someone who is not shown has the key");
    assert.deepEqual(this.#covered.get(status.code) ?? status.covered, status.covered, "one code for two lists");
    this.#covered.set(status.code, status.covered);
  }

  checkRecipients() {
    for (const [key, { signers, order }] of this.#lists) {
      for (const signer of this.world.knowers(key)) {
        assert.ok(signers.has(signer), "a key has reached someone outside its signed list");
        assert.ok(order >= (this.#earlier.get(signer) ?? 0), "a newcomer has received a key from before");
      }
    }
  }
}

/** Returns the actions of users and of a hostile server, with their weights. */
function actionsOf(world, invariants, size) {
  const below = (n) => Math.floor(world.random() * n), pick = (list) => list[below(list.length)];
  const honest = () => [...world.pages.values()].filter(({ identity }) => world.seats.has(identity));
  const join = (identity) => invariants.joined(world.join(identity, { hybrid: below(8) > 0 }));
  const forger = { keys: world.primitives(), context: contextOf("meeting", "main") };
  let count = 0;
  const fill = (n) => { for (let i = 0; i < n && world.seats.size < size; i++) join(`p${count++}`); };
  const onAnyone = (action) => () => honest().length > 1 && action(below(3) ? pick(honest()) : honest()[0]);
  const onMessage = (action) => () => world.log.length > 0 && action(pick(world.log.slice(-pick([5, 50, 5000]))));
  const actions = [
    [4, () => fill(1 + below(size))],
    [2, onAnyone(({ identity }) => world.depart(identity))],
    [1, onAnyone(({ identity }) => join(identity))], // a reload, or the server's own key under that name
    [1, onAnyone(({ identity }) => world.depart(identity, { witnesses: [] }))],
    [1, onAnyone((page) => { // an outage, or its end
      page.connected = !page.connected;
      world.inform(page);
    })],
    [2, onAnyone((page) => { // the removed page keeps running, and gets every message
      const witnesses = honest().filter((other) => other !== page && below(5) > 0);
      world.depart(page.identity, { removed: true, witnesses, alive: true });
      world.seats.forEach((_, identity) => world.inform(world.pages.get(identity)));
      invariants.removed(page, witnesses);
    })],
    [2, () => { // it drops, delays and repeats
      const loss = pick([0, 0.1, 0.5]), delay = pick([0, 500, 3000, DELAY_LIMIT]);
      world.route = () => Array.from({ length: world.random() < loss ? 0 : 1 + !below(5) }, () => below(delay));
    }],
    [1, () => { // it splits
      const half = new Set(honest().filter(() => below(2)).map(({ identity }) => identity));
      world.route = ({ from }, { identity }) => (half.has(from) === half.has(identity) ? [0] : []);
    }],
    [1, onAnyone((page) => world.inform(page, [...world.seats.values()].filter(() => below(4))
      .map((seat) => ({ ...seat, joinedAtMs: below(1000) }))))], // it lies about the roster
    [4, onMessage((message) => honest().forEach((page) => below(2) && world.deliver(page, message)))],
    [2, onMessage(({ from, payload }) => { // it changes a bit
      const changed = payload.slice();
      if (payload.length) changed[below(payload.length)] ^= 1 << below(8);
      honest().forEach((page) => world.deliver(page, { from, payload: changed }));
    })],
    [2, onMessage(async (message) => { // it signs a page's message with its own key, or puts its own key into a hello
      const forged = messageOf(message);
      if (forged.hello) forged.hello.publicKey = forger.keys.publicKeys.get(forged.hello.kem);
      const payload = await sign(forger, forged);
      honest().forEach((page) => world.deliver(page, { from: message.from, payload }));
    })],
  ].flatMap(([weight, action]) => Array(weight).fill(action));
  return { fill, act: () => pick(actions)(), anyone: () => pick(honest()), honest };
}

async function simulate(seed) {
  const world = new World(seed), invariants = new Invariants(world), size = sizeOf(seed);
  const { fill, act, anyone, honest } = actionsOf(world, invariants, size), check = () => invariants.check(anyone());
  fill(size);
  for (let i = 0; i < 30; i++) {
    await world.run(TICK * Math.ceil(world.random() ** 3 * 60), check);
    await act();
  }
  world.route = () => [0];
  for (const page of world.pages.values()) {
    if (!world.seats.has(page.identity)) world.pages.delete(page.identity);
    page.connected = world.stale = true;
  }
  await world.run(DELAY_LIMIT + RECOVERY_TIME, check);
  invariants.checkRecipients();
  const pages = honest(), [first] = pages, identities = [...world.seats.keys()].sort();
  for (const page of pages) {
    assert.deepEqual(listed(page), identities, `${page.identity} has not converged`);
    assert.equal(hex(sending(page).key), hex(sending(first).key));
    assert.equal(page.status.code, first.status.code);
    const frame = await page.vault.cipher.seal(sending(page), AUDIO, SAMPLE, EMPTY);
    const reader = pages.at(page === first ? -1 : 0);
    const opened = await reader.vault.cipher.open(AUDIO, frame, EMPTY, reader.now());
    if (reader !== page) assert.equal(opened.sender.identity, page.identity);
  }
}

test(`${SEEDS} seeds: keys stay within the signed list, no nonce repeats, and honest members converge`, async () => {
  for (let seed = Number(process.env.SEED ?? 1); seed <= Number(process.env.SEED ?? SEEDS); seed++) {
    await simulate(seed).catch((cause) => { throw new Error(`SEED=${seed}: ${cause.message}`, { cause }); });
  }
});

/** Returns a world whose pages have shared a key for a while. The first is the key holder. */
async function settled(...identities) {
  const world = new World(1), pages = [];
  for (const identity of identities) {
    pages.push(world.join(identity));
    await world.run(TICK);
  }
  await world.run(15_000);
  return [world, ...pages];
}

/** Fails unless each reader holds the key with which each writer encrypts. */
function assertUnbroken(pages) {
  for (const writer of pages) {
    for (const reader of pages) {
      const epochs = reader.vault.cipher.keyring.receiving(sending(writer).tag, 0, reader.now() - 1000);
      assert.ok(epochs.some(({ key }) => hex(key) === hex(sending(writer).key)), `${reader.identity} lacks a key`);
    }
  }
}

test("joins, departures, the rotation and a new key holder never interrupt the others", async () => {
  const [world, , ...others] = await settled("a", "b", "c", "d"), keys = new Set();
  const run = (ms) => world.run(ms, () => {
    assertUnbroken(others);
    keys.add(hex(sending(others[0]).key));
  });
  world.join("e");
  await run(3000);
  world.depart("e");
  await run(303_000);
  world.depart("a");
  await run(10_000);
  assert.equal(keys.size, 5);
  assert.deepEqual(listed(others[2]), ["b", "c", "d"]);
});

test("a removal stops the old key immediately, also for a page that only the key holder tells", async () => {
  const [world, a, b, c] = await settled("a", "b", "c", "d");
  world.depart("d", { removed: true, witnesses: [a, b] });
  assert.deepEqual([sending(a), sending(b)], [undefined, undefined]);
  await world.run(2 * TICK);
  for (const page of [a, b, c]) assert.deepEqual(listed(page), ["a", "b", "c"]);
});

test("a member who knows of a removal makes a key holder who has missed it change the key", async () => {
  const [world, a, b] = await settled("a", "b", "c");
  world.depart("c", { removed: true, witnesses: [b] });
  await world.run(2000);
  for (const page of [a, b]) assert.deepEqual(listed(page), ["a", "b"]);
});

test("a server that withholds or delays a new key cannot keep a page on the old one beyond its lease", async () => {
  const [world, a, b] = await settled("a", "b", "c"), old = hex(sending(b).key);
  // Each heartbeat comes 8 s after the previous one, so the page never loses its key holder.
  const held = [];
  world.route = (message, page) => (page === b ? held.push(message) && [] : [0]);
  for (let i = 0; i < 20; i++) {
    if (i === 8) world.depart("c", { removed: true, witnesses: [a] });
    await world.run(8000);
    world.deliver(b, held.shift());
    if (i >= 11) assert.notEqual(hex(sending(b)?.key ?? EMPTY), old);
  }
});

test("a key that the server adds shows as a name, and a key holder of its own as another code", async () => {
  const [world, a, b] = await settled("a", "b"), { code } = a.status, spy = world.join("spy");
  await world.run(2000);
  assert.deepEqual(b.status.covered.map(({ name }) => name), ["A", "B", "SPY"]);
  assert.notEqual(b.status.code, code);
  world.depart("spy");
  await world.run(2000);
  assert.equal(b.status.code, code);
  assert.deepEqual(b.status.former, [{ ...spy.self, key: hex(spy.keys.signer) }]);
  // The server imitates the key holder, with the same identity and name.
  world.route = ({ from }, page) => (page === a || (from === "a" && world.pages.get("a") === a) ? [] : [0]);
  world.join("a");
  world.seats.get("a").joinedAtMs = 0;
  await world.run(5000);
  assert.deepEqual([b.status.members[0].name, b.status.former.map(({ name }) => name)], ["A", ["A", "SPY"]]);
  assert.notEqual(b.status.code, code);
});

test("a replayed welcome does not bring back a blocked key, even after a visit to another room", async () => {
  const [world, a, , b] = await settled("a", "c", "b");
  const old = world.log.filter(({ from, to }) => from === "a" && (!to.length || to.includes("b")));
  world.route = () => [];
  world.depart("c", { removed: true });
  for (const room of ["group", "main"]) world.inform(Object.assign(b, { room }));
  for (const message of old) world.deliver(b, message);
  await world.run(3000, () => assert.ok(!listed(b)?.includes("c")));
  assert.deepEqual(listed(a), ["a", "b"]);
});

test("a participant cannot silence the others with a stamp in the key holder's name", async () => {
  const [world, a, b, c] = await settled("a", "b", "c");
  const forger = { keys: c.keys, context: contextOf("meeting", "main") };
  for (const holder of ["a", "c"]) {
    const payload = await sign(forger, { stamp: { holder, term: SAMPLE, epoch: 1, floor: 1 } });
    for (const page of [a, b]) world.deliver(page, { from: "c", payload });
    world.log = [];
    await world.run(3000, () => assertUnbroken([a, b]));
    assert.ok(!world.log.some(({ from }) => from === "b"), "b has followed the forged stamp");
  }
});

test("a member cannot mute another by encrypting under their key ID, and a node cannot replay a frame", async () => {
  const [, a, b, c] = await settled("a", "b", "c"), open = (frame) => a.vault.cipher.open(AUDIO, frame, EMPTY, a.now());
  // These have the counters that b is about to use, and then far higher ones.
  for (let i = 0; i < 2100; i++) {
    await open(await c.vault.cipher.seal({ ...sending(c), position: sending(b).position }, AUDIO, Uint8Array.of(9), EMPTY));
  }
  const frame = await b.vault.cipher.seal(sending(b), AUDIO, SAMPLE, EMPTY);
  assert.deepEqual([(await open(frame))?.plaintext, await open(frame)], [SAMPLE, null]);
});

test("a member cannot hold up a stream with frames whose key never comes", async () => {
  const [, a, b] = await settled("a", "b");
  let now = a.now();
  const receiver = new Receiver({ cipher: a.vault.cipher, now: () => now, changed: async () => { now += TICK; } }, () => {});
  for (let i = 0; i < 20; i++) {
    const data = await b.vault.cipher.seal({ ...sending(b), tag: sending(b).tag + 1 + (i % 2) }, AUDIO, SAMPLE, EMPTY);
    await receiver.audio({ data, mimeType: "audio/opus" });
  }
  assert.equal(now - a.now(), 1000);
});

test("a key of another size is not used", async () => {
  const world = new World(1), keys = world.primitives();
  world.join("a", { keys: { ...keys, random: (size) => keys.random(size === 32 ? 9000 : size) } });
  await world.run(1000);
  const b = world.join("b");
  await world.run(3000);
  assert.equal(sending(b), undefined);
});

test("a page whose downlink stalls while someone joins misses no key, and keeps the key holder", async () => {
  const [world, a, b, c] = await settled("a", "b", "c"), end = world.now + 3500;
  world.route = (_, page) => [page === b ? Math.max(0, end - world.now) : 0];
  world.join("d");
  await world.run(3700, () => assert.ok(hears(c, b) && hears(a, c)));
  assert.ok(hears(b, c) && a.status.holding);
  assert.ok(!world.log.slice(-30).some((message) => message.to.includes("b") && messageOf(message).welcome));
});

test("pages of different versions name each other, and share no key", async () => {
  const [world, a] = await settled("a", "b"), { signer, sign: signWith } = world.primitives();
  for (const [identity, version] of [["older", 0], ["newer", 3]]) {
    world.seats.set(identity, { identity, name: identity, joinedAtMs: 0 });
    const body = encodeKeyMessage({ stamp: { holder: identity, term: SAMPLE, epoch: 1 } });
    const signature = await signWith(vector(`maille ${version || 1} message`, contextOf("meeting", "main"), body));
    world.deliver(a, { from: identity, payload: encodeKeyEnvelope({ signer, body, signature, version }) });
  }
  world.stale = true;
  await world.run(3000);
  assert.deepEqual(a.status.incompatible.map(({ name, newer }) => [name, newer]), [["older", false], ["newer", true]]);
  assert.deepEqual(listed(a), ["a", "b"]);
});

test("a meeting is post-quantum only while every member is, and the server cannot downgrade a member", async () => {
  const [world, a, b] = await settled("a", "b");
  assert.ok(a.status.postQuantum && b.status.postQuantum);
  world.join("old", { hybrid: false });
  await world.run(2000);
  assert.ok(!a.status.postQuantum && !b.status.postQuantum);
  world.depart("old");
  await world.run(2000);
  assert.ok(a.status.postQuantum && b.status.postQuantum);

  const forger = { keys: world.primitives(), context: contextOf("meeting", "main") }, c = world.join("c");
  const stamp = { ...messageOf(world.log.findLast(({ from }) => from === "a")).stamp, kem: CLASSICAL };
  world.deliver(c, { from: "a", payload: await sign(forger, { stamp }) });
  await world.run(5000);
  assert.deepEqual([listed(c), c.status.postQuantum], [["a", "b", "c"], true]);
});

test("a message of one room means nothing in another", async () => {
  const [world, a] = await settled("a"), b = world.join("b", { room: "group" });
  await world.run(10_000);
  assert.deepEqual([listed(a), listed(b)], [["a"], ["b"]]);
});

test("chat is signed, waits for its key, and is not readable by a newcomer", async () => {
  const [world, a, b, c] = await settled("a", "b", "c"), opened = (page) => page.reports.splice(0);
  async function write(page, text) {
    page.vault.handle({ type: "write", message: { id: "1", text } });
    await world.run(TICK);
    return page.reports.pop()?.copies[0].payload;
  }
  const read = (page, from, payload) => { page.vault.handle({ type: "read", from, payload }); };
  const earlier = await write(a, "earlier"), d = world.join("d");
  world.route = (_, page) => (page === c ? [5000] : [0]);
  await world.run(2000);
  const later = await write(b, "later");
  read(c, "b", later);
  read(d, "a", earlier);
  await world.run(4000);
  const author = { ...b.self, key: hex(b.keys.signer) };
  const message = { id: "1", from: "b", author, text: "later", file: "", readers: 0, toHosts: false };
  assert.deepEqual(opened(c), [{ type: "opened", message }]);

  // A member has every sender's key, but not their signature key.
  const epoch = sending(b), chat = { id: "2", text: "forged", sender: a.self, term: epoch.term, epoch: epoch.number };
  const signed = await sign({ keys: b.keys, context: contextOf("meeting", "main") }, { chat });
  read(c, "a", await b.vault.cipher.seal({ ...epoch, position: 0 }, 0, signed, EMPTY));
  await world.run(25_000);
  assert.deepEqual([opened(c), opened(d)], [[{ type: "missed" }], [{ type: "missed" }]]);

  world.depart("d", { removed: true });
  b.connected = false;
  world.inform(b);
  assert.equal(await write(b, "unsent"), undefined);
  b.room = "group";
  world.inform(b);
  assert.deepEqual(opened(b), [{ type: "sealed", id: "1", copies: null }]);
});
