// The pure parts of the page's groups and votes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../../../node/meet/page/client/api.js";
import { Layout } from "../../../node/meet/page/groups/layout.js";
import { Ballots } from "../../../node/meet/page/polls/ballots.js";

const sizesOf = (layout) => layout.groups().map(({ members }) => members.length);

test("random groups are even, and a latecomer moves nobody", () => {
  const layout = new Layout(), ids = Array.from({ length: 7 }, (_, i) => `guest-${i}`);
  layout.resize(3, String);
  layout.distribute(ids, () => 0.5);
  assert.deepEqual(sizesOf(layout), [3, 2, 2]);
  const before = ids.map((id) => layout.groupOf(id));
  layout.distribute([...ids, "guest-late"], () => 0.9);
  assert.deepEqual([sizesOf(layout), ids.map((id) => layout.groupOf(id))], [[3, 3, 2], before]);
});

test("a plan's member keeps their group as a host, until that group goes", () => {
  const layout = new Layout({ groups: [{ name: "A", members: [] }, { name: "B", members: [{ id: "user-x" }] }] });
  assert.equal(layout.groupOf("host-x"), 1);
  layout.resize(1, String);
  assert.deepEqual([layout.groupOf("host-x"), layout.groups()], [-1, [{ name: "A", members: [] }]]);
});

test("an unconfirmed ballot is repeated unchanged, also after a reload, and its choice is then forgotten", async () => {
  const stored = new Map(), memory = { get: (key) => stored.get(key) ?? null, set: (key, v) => stored.set(key, v) };
  const sent = [], poll = { id: "v", opened: "now" };
  const answers = [new ApiError("unavailable"), new ApiError("unreachable"), { receipt: "R" }];
  const post = async (_, body) => {
    sent.push(body);
    if (answers[0] instanceof Error) throw answers.shift();
    return answers.shift();
  };
  await new Ballots(post, memory).cast(poll, 3, 1);
  const reloaded = new Ballots(post, memory);
  await reloaded.cast(poll, 3, 2);
  await reloaded.settle(poll);
  await reloaded.settle(poll);
  assert.deepEqual(sent, Array(3).fill({ number: 3, choice: 1, nonce: sent[0].nonce }));
  assert.deepEqual(new Ballots(post, memory).of(poll), [{ number: 3, state: "counted", receipt: "R" }]);
});
