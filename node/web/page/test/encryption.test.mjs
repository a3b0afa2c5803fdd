// What the call and the meeting service's client make of an end-to-end encrypted meeting, without a DOM.
import assert from "node:assert/strict";
import { test } from "node:test";
import { leadsElsewhere, repair } from "../../../meet/page/client/links.js";
import { keptChatsOf } from "../../../meet/page/state/groups/debrief.js";
import { startGroups } from "../../../meet/page/state/groups/groups.js";
import { startCall } from "../../../meet/page/test/meetcall.mjs";
import { NO_KEY } from "../client/encryption/status.js";
import { Roster } from "../client/roster.js";
import { receiveMessage } from "../state/chat.js";
import { chooseRecipient, draftOf, editDraft, sendDraft } from "../state/composer.js";
import { confirmCode } from "../state/encryption.js";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

/** Takes keys such as "bob" and "bob-2", which have the same identity. The first is the key holder's. */
function statusOf(...keys) {
  const members = keys.map((key) => ({ key, identity: key.split("-")[0], name: key.split("-")[0] }));
  return { ...NO_KEY, sending: true, code: keys.join(), members, covered: members, holders: members.slice(0, 1) };
}

const start = () => new TestCall(["ada", "bob"], { keys: statusOf("ada", "me", "bob") });
const confirm = (call) => call.update(confirmCode, call.state.room.keys.members);
const warning = (call) => call.state.keys.warning.text;

test("chat leaves the state only as text for the worker", () => {
  const call = start();
  call.update(editDraft, "secret");
  call.update(sendDraft, "1");
  const deliveries = call.effects.filter(({ type }) => type.startsWith("deliver"));
  assert.deepEqual(deliveries, [{ type: "deliverSealed", message: { id: "1", text: "secret" } }]);
});

test("after a comparison, another key under a known name is reported, and the warning ends with its cause", () => {
  const call = start();
  confirm(call);
  call.report({ keys: statusOf("bob", "me", "ada") }); // a successor who was checked
  assert.equal(warning(call), "");
  call.report({ keys: statusOf("bob", "me", "ada-2") });
  call.report({ keys: statusOf("bob", "me", "ada") });
  call.wait(9999); // however briefly it was listed, it can be read
  assert.match(warning(call), /^Joined or reloaded .*: ada\. .* compare it again\.$/);
  call.wait(1);
  assert.deepEqual([warning(call), [...call.state.keys.departed.values()].map(({ key }) => key)], ["", ["ada-2"]]);

  // Neither time, another room nor an outage clears it.
  call.report({ keys: statusOf("ada-2", "me", "bob"), name: "group", recovering: true });
  call.wait(60_000);
  assert.match(warning(call), /^Managing the key .*: ada\./);
  assert.equal(call.state.keys.warning.level, "act");
  confirm(call);
  assert.equal(warning(call), "");
});

test("a key that arrives during a comparison is not confirmed by it, nor a checked key under another name", () => {
  const call = start(), compared = call.state.room.keys.covered;
  call.report({ keys: statusOf("ada", "me", "bob-2") });
  call.update(confirmCode, compared);
  assert.match(warning(call), /: bob\. /);
  const members = [{ ...compared[2], identity: "ada", name: "ada" }, compared[1]];
  call.report({ keys: { ...statusOf(), members } });
  assert.match(warning(call), /: bob, ada\. /);
});

test("a private message is bound to its reader's key, and is not sent to one that has replaced a checked key", () => {
  const call = start(), send = () => {
    call.update(editDraft, "secret");
    call.update(sendDraft, String(call.now));
    call.wait(1);
    return call.take("deliverSealed").map(({ message }) => message.to[0].key);
  };
  call.update(chooseRecipient, { identity: "bob", name: "bob" });
  assert.deepEqual(send(), ["bob"]);
  confirm(call);
  for (const keys of [statusOf("ada", "me"), statusOf("ada", "me", "bob-2")]) {
    call.report({ keys });
    assert.deepEqual([send(), draftOf(call.state).text], [[], "secret"]);
  }
  confirm(call);
  assert.deepEqual(send(), ["bob-2"]);
});

test("a node cannot hide a key by listing its owner for moments, and a page without a key accuses nobody", () => {
  const call = start(), withEve = statusOf("ada", "me", "bob", "eve");
  call.report({ keys: { ...withEve, sending: false }, recovering: true });
  call.wait(60_000);
  call.report({ keys: withEve, recovering: false });
  assert.equal(warning(call), "");
  call.wait(15_000);
  call.join(info("me"), ["ada", "bob", "eve"]);
  call.wait(300);
  call.join(info("me"), ["ada", "bob"]);
  call.wait(6000);
  assert.match(warning(call), /^Able to decrypt.*eve/);
});

test("every screen has the name that the list has, whatever the node's attributes say", () => {
  const attributes = { "maille.guest": "true", "maille.name": "Ada" }, roster = new Roster(true);
  roster.reset(info("me"), [info("eve", { name: "Eve (guest)", attributes })]);
  assert.equal(roster.participants.get("eve").shortName, "Eve (guest)");
});

test("the chat of a group is kept in memory only", async (t) => {
  const { call, client, context, pass } = startCall(t);
  client.routes["/groups"] = { groups: [{ id: "a", name: "Group 1" }], own: "a", left_ms: 0 };
  call.report({ name: "main-group-a", keys: statusOf("ada", "me", "bob") });
  const groups = startGroups(context, call);
  await pass();
  call.update(receiveMessage, { id: "1", from: "ada", text: "secret" });
  call.report({ name: "main" });
  assert.equal(keptChatsOf(groups.state)[0].messages[0].text, "secret");
  assert.doesNotMatch(JSON.stringify({ ...sessionStorage }), /secret/);
});

test("a missing key and a key without a participant are reported once they last", () => {
  for (const [keys, delay, text] of [
    [NO_KEY, 1500, /^Waiting for/], [statusOf("ada", "me"), 10_000, /^Without the key.*bob/],
    [statusOf("ada", "me", "bob", "eve"), 20_000, /^Able to decrypt.*eve/],
  ]) {
    const call = start();
    call.report({ keys });
    call.wait(delay - 1);
    assert.equal(warning(call), "");
    call.wait(1);
    assert.match(warning(call), text);
  }
});

test("a link keeps its mode through a mail client, and no response can replace it", () => {
  const id = "0123abcdefghij-e2ee", path = `/m/${id}/${"a".repeat(26)}`, clear = path.replace("-e2ee", "");
  assert.equal(repair({ pathname: `${path.toUpperCase()}).`, hash: "" }), path);
  for (const honest of [null, {}, { path, host_path: `${path}#host=abc` }, { meeting: { path } }]) {
    assert.equal(leadsElsewhere(honest, id), false);
  }
  for (const hostile of [
    { path: clear }, { meeting: {}, path: clear }, { path, meeting: { path: clear } }, { path: [path] },
    { path: `@copy.example${path}` }, { path: `${path}/../..${clear}` }, { path, host_path: `${clear}#host=abc` },
  ]) assert.equal(leadsElsewhere(hostile, id), true);
});
