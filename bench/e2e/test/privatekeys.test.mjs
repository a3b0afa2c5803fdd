// Private messages in an end-to-end encrypted meeting, on the symbolic cryptography of keyworld.mjs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CLASSICAL, HYBRID } from "../../../node/web/page/client/encryption/kem.js";
import { contextOf, sign } from "../../../node/web/page/client/encryption/wire.js";
import { encodeKeyMessage } from "../../../node/web/page/client/messages.js";
import { TICK, World, hex, messageOf } from "./keyworld.mjs";

async function meeting(seed = 1) {
  const world = new World(seed), pages = {};
  for (const identity of ["holder", "ada", "bob", "eve"]) {
    pages[identity] = world.join(identity, { hybrid: world.random() < 0.7 });
    await world.run(1000);
  }
  await world.run(3000);
  return { world, ...pages };
}

function write(page, id, text, ...readers) {
  const to = readers.map(({ self, keys }) => ({ ...self, key: hex(keys.signer) }));
  page.vault.handle({ type: "write", message: { id, text, to } });
}
const isCard = (payload) => Boolean(messageOf({ payload }).card);
const taken = (page) => page.reports.splice(0);

/** Returns the identities for whose keys a text was encrypted. */
function holdersOf(world, text) {
  const signers = world.recipients.get(hex(encodeKeyMessage({ chat: { text } }))) ?? new Set();
  return [...signers].map((signer) =>
    [...world.pages.values()].find(({ keys }) => hex(keys.signer) === signer)?.identity);
}

test("only its readers can open a private message, although every member gets it over a lossy path", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const { world, holder, ada, bob, eve } = await meeting(seed);
    world.route = ({ payload }) => (isCard(payload) && world.random() < 0.3 ? [] : [world.random() * 500]);
    const readers = seed % 2 ? [bob] : [bob, eve];
    write(ada, "1", "secret", ...readers);
    await world.run(19_000);
    const [{ copies }] = taken(ada), names = readers.map(({ identity }) => identity);
    assert.deepEqual([copies.map(({ reader }) => reader), holdersOf(world, "secret")], [names, names], `seed ${seed}`);
    for (const page of [holder, bob, eve]) {
      for (const { payload } of copies) page.vault.handle({ type: "read", from: "ada", payload });
      await world.run(TICK);
      const opened = taken(page).flatMap(({ message }) => (message ? [[message.text, message.readers]] : []));
      assert.deepEqual(opened, readers.includes(page) ? [["secret", 1]] : [], `seed ${seed}, ${page.identity}`);
    }
  }
});

test("a card that another member or a node has signed does not stand in for the reader's", async () => {
  const { world, holder, ada, bob } = await meeting();
  world.route = ({ from, payload }) => (from === "bob" && isCard(payload) ? [] : [0]);
  for (const keys of [holder.keys, world.primitives()]) {
    const offers = [HYBRID, CLASSICAL].map((kem) => ({ kem, publicKey: keys.publicKeys.get(kem) }));
    const payload = await sign({ keys, context: contextOf("meeting", "main") }, { card: { offers, sender: bob.self } });
    world.deliver(ada, { from: "bob", payload }, 500);
  }
  write(ada, "1", "secret", bob);
  write(ada, "2", "to everyone");
  await world.run(1000);
  assert.deepEqual(taken(ada).map(({ id }) => id), ["2"], "a silent reader holds up the other messages");
  await world.run(20_000);
  assert.deepEqual([taken(ada), holdersOf(world, "secret")], [[{ type: "sealed", id: "1", copies: null }], []]);
});

test("nothing is sent to a member whom the node shows under another's name", async () => {
  const { world, ada, eve } = await meeting();
  write(ada, "1", "secret", { ...eve, self: { identity: "eve", name: "BOB" } });
  await world.run(21_000);
  assert.deepEqual([taken(ada), holdersOf(world, "secret")], [[{ type: "sealed", id: "1", copies: null }], []]);
});

test("a message that waits does not go to a key that has replaced its reader's", async () => {
  const { world, ada, bob } = await meeting();
  world.route = ({ sender, payload }) => (sender === bob && isCard(payload) ? [] : [0]);
  write(ada, "1", "secret", bob);
  await world.run(1000);
  world.join("bob");
  await world.run(21_000);
  assert.deepEqual([taken(ada), holdersOf(world, "secret")], [[{ type: "sealed", id: "1", copies: null }], []]);
});
