// Names that change during a call.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { Entrance } from "../state/entrance.js";
import { Naming, namingOffer } from "../state/naming.js";
import { Attribute, Kind } from "../../../web/page/client/messages.js";
import { participantOf } from "../../../web/page/client/participant.js";
import { role, startCall } from "./meetcall.mjs";
import { crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const guest = (name, suffix = "guest") =>
  ({ name: `${name} (${suffix})`, attributes: { [Attribute.GUEST]: "true", [Attribute.NAME]: name } });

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
    const { call, client } = startCall(t, self, [info("ada", guest("Ada")), ...crowd(count)]);
    new Naming(client, call, assert.fail);
    call.change("new", guest("New"));
    call.change("me", { ...self, name: "Myself" });
    for (const name of [guest("Ada", "invitée"), guest("Mayor"), guest("Eve")]) call.change("ada", name);
    const notices = ["Ada (invitée) is now called Mayor (guest)", "Mayor (guest) is now called Eve (guest)"];
    assert.deepEqual(call.notices, notified ? notices : []);
  });
}

test("a reconnect uses the name that the server has accepted, and the next join that of the form", async (t) => {
  const { call, client, context } = startCall(t, guest("Ada")), entrance = new Entrance(context);
  const naming = new Naming(client, call, (name) => entrance.rename(name)), visitor = { name: "Ada", tab: "1" };
  const reconnectsAs = (who) => entrance.reenter(who).then(() => client.takePosts().at(-1)[1].name);
  Object.assign(client.routes, { "/join": { token: "T" }, "/name": new ApiError("rate_limited") });
  await assert.rejects(naming.renameSelf("Eve"));
  assert.equal(await reconnectsAs(visitor), "Ada");
  client.routes["/name"] = { name: "Ada King" };
  await naming.renameSelf("Ada   King");
  assert.deepEqual([await reconnectsAs(visitor), call.notices], ["Ada King", ["You are now called Ada King."]]);
  const next = { name: "Bob", tab: "2" };
  await entrance.enter(next);
  assert.equal(await reconnectsAs(next), "Bob");
});
