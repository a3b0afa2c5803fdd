// What the call and the meeting service's client make of an end-to-end encrypted meeting, without a DOM.
import assert from "node:assert/strict";
import { test } from "node:test";
import { leadsElsewhere, repair } from "../../../node/meet/page/client/links.js";
import { NO_KEY } from "../../../node/web/page/client/encryption/status.js";
import { editDraft, sendDraft } from "../../../node/web/page/state/composer.js";
import { confirmCode } from "../../../node/web/page/state/encryption.js";
import { TestCall } from "./pagecall.mjs";

/** Takes keys such as "bob" and "bob-2", which have the same identity. The first is the key holder's. */
function statusOf(...keys) {
  const members = keys.map((key) => ({ key, identity: key.split("-")[0], name: key.split("-")[0] }));
  return { ...NO_KEY, sending: true, code: keys[0], members, holders: members.slice(0, 1) };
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

test("after a comparison, another key under a known name stays reported, however briefly it was listed", () => {
  const call = start();
  confirm(call);
  call.report({ keys: statusOf("bob", "me", "ada") }); // a successor who was checked
  assert.equal(warning(call), "");
  call.report({ keys: statusOf("bob", "me", "ada-2") });
  call.report({ keys: statusOf("bob", "me", "ada") });
  assert.match(warning(call), /^Joined or reloaded .*: ada\.$/);
  confirm(call);
  assert.equal(warning(call), "");

  // Neither another room nor an outage clears it.
  call.report({ keys: statusOf("ada-2", "me", "bob"), name: "group", recovering: true });
  call.report({ keys: statusOf("bob", "me", "ada"), name: "main" });
  assert.match(warning(call), /^ada has managed the key/);
});

test("a key that arrives during a comparison is not confirmed by it", () => {
  const call = start(), compared = call.state.room.keys.members;
  call.report({ keys: statusOf("ada", "me", "bob-2") });
  call.update(confirmCode, compared);
  assert.match(warning(call), /: bob\.$/);
});

test("a missing key and a key without a participant are reported once they last", () => {
  for (const [keys, delay, text] of [
    [NO_KEY, 1500, /^Waiting for/], [statusOf("ada", "me"), 8000, /^Without the key.*bob/],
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
