// Names that change during a call.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { nameForm, namingOffer, saveName, startNaming, unfinishedRenames } from "../state/naming.js";
import { Attribute, Kind } from "../../../web/page/client/messages.js";
import { participantOf } from "../../../web/page/client/participant.js";
import { editFields, resolveConflicts } from "../../../web/page/state/drafts.js";
import { role, startCall } from "./meetcall.mjs";
import { crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const guest = (name, suffix = "guest") =>
  ({ name: `${name} (${suffix})`, attributes: { [Attribute.GUEST]: "true", [Attribute.NAME]: name } });

const type = (naming, participant, name) => naming.update((state) => editFields(state, nameForm(state, participant), { name }));

function rename(naming, participant, name) {
  type(naming, participant, name);
  return naming.perform(saveName, participant);
}

test("a guest renames only themselves, and a host or co-host only a caller", () => {
  const offer = (self, other) => {
    const me = participantOf(info("me", self));
    return namingOffer(me, other ? participantOf(info("ada", other)) : me);
  };
  const phone = { kind: Kind.SIP };
  assert.deepEqual([offer(guest("Ada")), offer(role("host"), phone), offer(role("cohost"), phone)],
    ["renameSelf", "nameCaller", "nameCaller"]);
  assert.deepEqual([offer({}), offer(guest("Ada"), phone), offer(role("host"), guest("Ada"))], ["", "", ""]);
});

for (const [who, self, count, notified] of [
  ["a participant of a small meeting", {}, 2, true], ["a participant of a large meeting", {}, 30, false],
  ["a host of a large meeting", role("host"), 30, true],
]) {
  test(`${who} is ${notified ? "" : "not "}notified of each new name`, (t) => {
    const { call, context } = startCall(t, self, [info("ada", guest("Ada")), ...crowd(count)]);
    startNaming(context, call, assert.fail);
    call.change("new", guest("New"));
    call.change("me", { ...self, name: "Myself" });
    for (const name of [guest("Ada", "invitée"), guest("Mayor"), guest("Eve")]) call.change("ada", name);
    const notices = ["Ada (invitée) is now called Mayor (guest)", "Mayor (guest) is now called Eve (guest)"];
    assert.deepEqual(call.notices, notified ? notices : []);
  });
}

test("the lobby learns only a name that the server has accepted", async (t) => {
  const { call, client, context } = startCall(t, guest("Ada")), names = [];
  const naming = startNaming(context, call, (name) => names.push(name));
  client.routes["/name"] = new ApiError("rate_limited");
  await assert.rejects(rename(naming, call.state.room.self, "Eve"));
  client.routes["/name"] = { name: "Ada King" };
  await rename(naming, call.state.room.self, "Ada   King");
  assert.deepEqual([names, call.notices], [["Ada King"], ["You are now called Ada King."]]);
});

test("a caller's name is not replaced unseen, and its draft outlasts a reload but not the caller", async (t) => {
  const phone = (name) => ({ kind: Kind.SIP, name });
  const { call, client, context } = startCall(t, role("host"), [info("caller", phone("+33 1"))]);
  const caller = call.state.room.participants.get("caller");
  type(startNaming(context, call, assert.fail), caller, "Paul");
  const naming = startNaming(context, call, assert.fail);
  assert.deepEqual(unfinishedRenames(naming.state), [caller]);
  call.change("caller", phone("Pauline (+33 1)"));
  await assert.rejects(naming.perform(saveName, caller), { kind: "draftConflict" });
  naming.update((state) => resolveConflicts(state, nameForm(state, caller), "mine"));
  await naming.perform(saveName, caller);
  assert.deepEqual(client.takePosts(), [["/name", { identity: "caller", name: "Paul", seen: "Pauline (+33 1)" }]]);
  type(naming, caller, "Paulo");
  call.join(info("me", role("host")), []);
  assert.deepEqual(startNaming(context, call, assert.fail).state.drafts, {});
});
