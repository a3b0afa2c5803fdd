// Removals, locks, admissions, comparisons and warnings in an end-to-end encrypted meeting, as their users see them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { contextOf, sign } from "../../../node/web/page/client/encryption/wire.js";
import { Stage, compare, order, warningOf, wasTold } from "./keystage.mjs";
import { TICK, hears, listed, messageOf, sending } from "./keyworld.mjs";

async function meeting(...people) {
  const stage = new Stage(1);
  return [stage, ...await stage.gather(...people)];
}

const admit = (page) => order(page, { kind: "admit", keys: page.call.state.keys.warning.admit });
const isOrder = (message) => message.payload.length > 0 && Boolean(messageOf(message).order);

test("a removal that the node hides takes effect, also if it is the key holder's", async () => {
  for (const cast of [["bob", "alice:host", "dave"], ["dave", "alice:host", "bob"]]) {
    const [stage] = await meeting(...cast), [alice, bob, dave] = ["alice", "bob", "dave"].map((id) => stage.pages.get(id));
    order(alice, { kind: "remove", identity: "dave" }, "removed");
    assert.deepEqual([sending(alice), wasTold(alice, "removed")], [undefined, false]);
    await stage.run(1500);
    assert.deepEqual([listed(alice), listed(bob), wasTold(alice, "removed")], [["alice", "bob"], ["alice", "bob"], true]);
    assert.ok(hears(alice, bob) && !hears(dave, bob));
  }
});

test("a host is not told of a removal that has not reached everyone, but whom it has not reached", async () => {
  const [stage, alice, , carol] = await meeting("alice:host", "bob", "carol", "dave");
  stage.passes = (_, receiver, message) => receiver !== carol || !isOrder(message);
  order(alice, { kind: "remove", identity: "dave" }, "removed");
  stage.depart("dave", { witnesses: [] });
  await stage.run(11_000);
  assert.match(warningOf(alice), /has not reached: CAROL\./);
  assert.ok(!wasTold(alice, "removed"));
  stage.passes = () => true;
  await stage.run(17_000);
  assert.deepEqual([warningOf(alice), wasTold(alice, "removed")], ["", true]);
});

test("nobody removes a participant of their own rank or above", async () => {
  const [stage, alice, bob, eve] = await meeting("alice:host", "bob:cohost", "eve", "dave");
  order(eve, { kind: "remove", identity: "dave" });
  order(eve, { kind: "lock", on: true });
  order(bob, { kind: "remove", identity: "alice" });
  await stage.run(1000);
  const dave = stage.pages.get("dave");
  assert.deepEqual([listed(dave).length, dave.status.locked, hears(dave, alice)], [4, false, true]);
});

test("in a locked meeting, a new key needs a host's admission, or without a host the key holder's", async () => {
  const [stage, bob, alice] = await meeting("bob", "alice:host", "carol");
  order(alice, { kind: "lock", on: true }, "locked");
  await stage.run(1000);
  const carol = stage.person("carol");
  await stage.run(12_000);
  assert.ok(wasTold(alice, "locked") && !sending(carol) && hears(bob, alice));
  assert.match(warningOf(carol), /^A host has been asked/);
  assert.match(warningOf(alice), /^Asking for the key.*: CAROL\./);
  assert.deepEqual(bob.call.state.keys.warning.admit, []);
  admit(alice);
  await stage.run(2000);
  assert.deepEqual([hears(carol, alice), ...stage.people.map(warningOf)], [true, "", "", ""]);

  const reloaded = stage.person("alice", { role: "host" }); // no departure is reported
  await stage.run(3000);
  admit(bob);
  await stage.run(2000);
  assert.ok(hears(reloaded, carol));
  // The new page does not know the lock, and can still admit, and then unlock.
  const erin = stage.person("erin");
  await stage.run(3000);
  admit(reloaded);
  await stage.run(4000);
  assert.ok(hears(erin, carol));
  order(reloaded, { kind: "lock", on: false });
  const frank = stage.person("frank");
  await stage.run(2000);
  assert.ok(hears(frank, carol) && stage.people.every(({ status }) => !status.locked));
});

test("someone who was sent to the waiting room of a locked meeting returns by the host's one admission there", async () => {
  const [stage, , alice] = await meeting("bob", "alice:host", "dave-1");
  order(alice, { kind: "lock", on: true }, "locked");
  order(alice, { kind: "remove", identity: "dave-1" }, "removed");
  stage.depart("dave-1", { removed: true });
  await stage.run(2000);
  assert.ok(wasTold(alice, "locked") && wasTold(alice, "removed"));
  order(alice, { kind: "expect", visitors: [{ prefix: "dave-", name: "DAVE" }] });
  const dave = stage.person("dave-1");
  await stage.run(2000, () => assert.equal(warningOf(alice), ""));
  assert.ok(hears(dave, alice));
});

test("a removed participant whom the node keeps does not overhear the host with a new key", async () => {
  const [stage, , alice] = await meeting("bob", "alice:host", "dave");
  order(alice, { kind: "remove", identity: "dave" });
  const dave = stage.person("dave");
  await stage.run(8000, () => assert.ok(!hears(dave, alice)));
  assert.match(warningOf(alice), /without a host’s consent: DAVE\./);
});

test("a key that a co-host has admitted in advance stays out after his removal", async () => {
  const [stage, alice, bob, dave] = await meeting("alice:host", "bob", "dave:cohost"), spare = stage.primitives();
  order(alice, { kind: "lock", on: true });
  await stage.run(1000);
  const { lock } = messageOf(stage.log.findLast(isOrder)).order, planted = { ...lock, counter: 101, insiders: [spare.signer] };
  const payload = await sign({ keys: dave.keys, context: contextOf("meeting", "main") }, { order: { serial: 1, lock: planted } });
  stage.deliver(bob, { from: "dave", payload });
  await stage.run(1000);
  order(alice, { kind: "remove", identity: "dave" }, "removed");
  await stage.run(3000);
  assert.ok(wasTold(alice, "removed"));
  stage.depart("alice");
  const ghost = stage.person("ghost", { keys: spare });
  await stage.run(8000, () => assert.ok(!hears(ghost, bob)));
});

test("an admission from before a lock does not let a key in after it", async () => {
  const [stage, alice, bob] = await meeting("alice:host", "bob:cohost");
  order(alice, { kind: "expect", visitors: [{ prefix: "dave-", name: "DAVE" }] });
  order(bob, { kind: "lock", on: true });
  await stage.run(1000);
  const dave = stage.person("dave-2");
  await stage.run(5000, () => assert.ok(!hears(dave, bob)));
});

test("a host who has joined late locks, whatever the counter of the others and an unlock that was held back", async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const stage = new Stage(seed), [bob] = await stage.gather("bob:cohost", "carol"), unlocked = seed % 2 === 0;
    for (const on of unlocked ? [true, false] : [true]) order(bob, { kind: "lock", on });
    await stage.run(1000);
    stage.passes = (sender, receiver, message) => ![sender, receiver].some(({ identity }) => identity === "alice") || !isOrder(message);
    const alice = stage.person("alice", { role: "host" });
    await stage.run(3000);
    if (!unlocked) admit(bob);
    await stage.run(2000);
    order(alice, { kind: "lock", on: true }, "locked");
    stage.deliver(alice, stage.log.findLast((message) => message.from === "bob" && isOrder(message)));
    await stage.run(500);
    stage.passes = () => true;
    await stage.run(5000, () => assert.ok(alice.status.locked));
    assert.ok(wasTold(alice, "locked") && stage.people.every(({ status }) => status.locked), `seed ${seed}`);
  }
});

test("a member still owes a confirmation after the node has only claimed their removal", async () => {
  const [stage, alice] = await meeting("alice:host", "bob", "dave");
  stage.passes = (_, __, message) => !isOrder(message);
  order(alice, { kind: "remove", identity: "dave" }, "removed");
  alice.vault.handle({ type: "departed", identity: "bob", removed: true });
  stage.stale = true;
  await stage.run(12_000);
  assert.deepEqual([wasTold(alice, "removed"), /has not reached: BOB/.test(warningOf(alice))], [false, true]);
});

test("someone who was admitted in a group and is the first in the next room does not stay apart", async () => {
  const [stage, alice, bob, first] = await meeting("alice:host", "bob", "carol");
  order(alice, { kind: "lock", on: true });
  await stage.run(1000);
  await stage.move("group", bob, first);
  const carol = stage.person("carol", { room: "group" });
  await stage.run(3000);
  admit(bob);
  await stage.move("next", carol, alice);
  await stage.run(8000);
  admit(alice);
  await stage.run(2000);
  assert.ok(hears(carol, alice) && hears(alice, carol));
});

test("a key holder who reloads is replaced at once", async () => {
  const [stage, , bob] = await meeting("alice", "bob", "carol"), alice = stage.person("alice");
  await stage.run(2500);
  assert.ok(hears(alice, bob));
});

test("a page whose key holder ignores the lock says so, and sends nothing until its user decides", async () => {
  const [stage, bob, alice] = await meeting("bob", "alice:host");
  stage.passes = (_, __, message) => !isOrder(message);
  order(alice, { kind: "lock", on: true });
  const erin = stage.person("erin");
  await stage.run(7000, () => assert.ok(!hears(erin, alice)));
  assert.match(warningOf(alice), /without a host’s consent: ERIN\./);
  admit(alice);
  await stage.run(1000);
  assert.ok(hears(bob, alice) && hears(erin, alice));
});

test("the code stays while the key holder compares it, and a latecomer is not confirmed by it", async () => {
  const [stage, alice, bob] = await meeting("alice", "bob");
  alice.vault.handle({ type: "compare", on: true });
  const erin = stage.person("erin");
  await stage.run(2000);
  assert.deepEqual([erin.status.code, erin.status.late, compare([alice, bob])], ["", true, true]);
  assert.match(warningOf(bob), /^Joined or reloaded.*: ERIN\./);
  alice.vault.handle({ type: "compare", on: false });
  await stage.run(2 * TICK);
  assert.deepEqual([compare([alice, bob, erin]), warningOf(bob)], [true, ""]);
});

test("a key holder cannot write as a member, nor under a name that the roster does not give it", async () => {
  for (const [identity, name] of [["bob", "BOB"], ["dave", "BOB"]]) {
    const [stage, dave, alice] = await meeting("dave", "alice", "bob"), epoch = sending(alice);
    // The list that Alice has received, which only the key holder has signed.
    const position = identity === "bob" ? 2 : 0;
    epoch.members[position] = { ...epoch.members[0], identity, name };
    const chat = { id: "1", text: "forged", sender: { identity, name }, term: epoch.term, epoch: epoch.number };
    const signed = await sign({ keys: dave.keys, context: contextOf("meeting", "main") }, { chat });
    const payload = await dave.vault.cipher.seal({ ...sending(dave), position }, 0, signed, new Uint8Array(0));
    alice.vault.handle({ type: "read", from: "dave", payload });
    await stage.run(2000);
    assert.deepEqual(alice.call.state.chat.messages, []);
  }
});

test("with an honest node, outages give no red warning, and every warning ends with its cause", async () => {
  for (let seed = 1; seed <= (process.env.FULL_TESTS ? 200 : 8); seed++) {
    const stage = new Stage(seed), pick = (list) => list[Math.floor(stage.random() * list.length)];
    const regulars = await stage.gather("alice:host", "bob:cohost", "carol", "dave");
    assert.ok(compare(regulars));
    const calm = () => regulars.forEach((page) =>
      assert.doesNotMatch(warningOf(page), /^Able to decrypt|has not reached|consent/, `seed ${seed}, ${page.identity}`));
    for (let i = 0; i < 12; i++) {
      const page = pick(regulars), visitor = stage.people.find((other) => !regulars.includes(other));
      pick([
        () => (visitor ? stage.depart(visitor.identity) : stage.person(`visitor${i}`)),
        () => { stage.route = () => [stage.random() * pick([0, 3000])]; },
        () => { // an outage, or its end with a new session
          if (!page.connected) stage.seats.get(page.identity).joinedAtMs = stage.now;
          page.connected = stage.stale = !page.connected;
          stage.inform(page);
        },
      ])();
      await stage.run(TICK * Math.ceil(stage.random() * 150), calm);
    }
    for (const { identity } of stage.people.filter((page) => !regulars.includes(page))) stage.depart(identity);
    stage.route = () => [0];
    for (const page of regulars) page.connected = stage.stale = true;
    await stage.run(30_000, calm);
    assert.deepEqual(regulars.map(warningOf), ["", "", "", ""], `seed ${seed}`);
  }
});
