// The rules of make protocol-test and make drift-test, on a small invented protocol.
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, outdated } from "../protocol/compare.mjs";
import { checkMeet } from "../protocol/meetcalls.mjs";

/** Takes lines of a name, a text, and optionally a field's type or a type's file. */
function description(lines) {
  return new Map(lines.split("\n").map((line) => line.trim().split(" ")).filter(([name]) => name).map(([name, text, more]) => [
    `livekit.${name}`, { text, ...(text === "field" ? { type: more && `livekit.${more}` } : { file: more }) },
  ]));
}

const SHARED = `
  RoomService service
  RoomService.OpenDoor method
  RoomService.PaintDoor method
  OpenDoorRequest message doors
  OpenDoorRequest.room field
  OpenDoorRequest.speed field Speed
  OpenDoorRequest.hinge field Hinge
  OpenDoorRequest.colour field
  Hinge message doors
  Speed enum doors
  Speed.SLOW =0
  Speed.FAST =1
  ListDoorsRequest message doors
  SignalRequest message rtc
  DoorInfo message doors`;
const implemented = new Set(["OpenDoorRequest.room", "OpenDoorRequest.speed", "OpenDoorRequest.hinge", "Speed.SLOW"].map((name) => `livekit.${name}`));

function problems({ ours = "", theirs = "", exceptions = "", unimplemented = "", differencesPage = "" }) {
  const input = { ours: description(`${SHARED}\n${ours}`), theirs: description(`${SHARED}\n${theirs}`), exceptions, implemented, unimplemented, differencesPage };
  return compare(input).map((line) => line.split("  #")[0].replace("livekit.", ""));
}

test("whatever only one side has is reported, even a message or service that nothing refers to", () => {
  assert.deepEqual(problems({}), []);
  assert.deepEqual(problems({
    ours: "DoorInfo.mine field\n DoorInfo.both field",
    theirs: "DoorInfo.novel field\n DoorInfo.both other\n KnockRequest message doors\n KnockRequest.room field\n Bell service\n Bell.Ring method",
  }), ["added DoorInfo.mine", "differs DoorInfo.both", "omitted Bell", "omitted DoorInfo.novel", "omitted KnockRequest"]);
});

test("an exception covers the types that an omitted field contains, and a file that we use nothing of", () => {
  const theirs = "DoorInfo.lock field Lock\n Lock message doors\n Lock.key field Key\n Key message doors\n Bill message billing";
  assert.deepEqual(problems({ theirs, exceptions: "omitted livekit.DoorInfo.lock # why\nunused billing" }), []);
  assert.deepEqual(problems({ theirs, exceptions: "unused doors\nunused billing" }),
    ["omitted DoorInfo.lock", "omitted Key", "omitted Lock", "stale exception: unused doors"]);
});

test("an exception that excuses nothing is stale", () => {
  assert.deepEqual(problems({ exceptions: "omitted livekit.DoorInfo.gone" }), ["stale exception: omitted DoorInfo.gone"]);
});

test("no exception excuses a part of a request, or a method", () => {
  for (const line of ["OpenDoorRequest.novel field", "Hinge.novel field", "Speed.NOVEL =2", "ListDoorsRequest.novel field", "RoomService.Knock method"]) {
    const name = line.split(" ")[0];
    assert.deepEqual(problems({ theirs: line, exceptions: `omitted livekit.${name}` }), [`may not be omitted: ${name}`]);
  }
  assert.deepEqual(problems({ theirs: "Hinge.novel field", exceptions: "omitted livekit.Hinge.*" }), ["may not be omitted: Hinge.novel"]);
});

test("an omitted service must be refused, and an omitted field of a client must be in the manual", () => {
  const input = { theirs: "Bell service\n SignalRequest.knock field", exceptions: "omitted livekit.Bell\nomitted livekit.SignalRequest.knock" };
  assert.deepEqual(problems(input), ["may not be omitted: Bell", "may not be omitted: SignalRequest.knock"]);
  assert.deepEqual(problems({ ...input, unimplemented: '"Bell": "no bells"', differencesPage: "`SignalRequest.knock` is ignored." }), []);
});

test("a package with a newer release is outdated", () => {
  const found = outdated([{ name: "a", version: "1.0.0" }, { name: "b", version: "1.1.0" }], () => "1.1.0");
  assert.deepEqual(found, ["outdated: a 1.0.0  # update bench/e2e/package.json to 1.1.0"]);
});

const BACKEND = `
"""Calls lkapi.room.nothing() with OpenDoorRequest(nothing=1)."""
from livekit import api as lk, rtc
from livekit.api import (  # comment
    AccessToken,
    OpenDoorRequest,
    VideoGrants,
)
self._webhook_handlers = {"door_opened": self.opened}
client = utils.create_livekit_client()
await client.room.open_door(OpenDoorRequest(room=name(colour="(red"), speed=lk.Speed.SLOW))
ctx.room.on(rtc.Event, lk.Speed.Name(speed))
AccessToken().with_grants(VideoGrants(room_join=True)).with_identity(who)
`;

function meetProblems(code, { versions = [], recipe = "webhook:\n  events: door_opened, door_shut\n" } = {}) {
  return checkMeet({ sources: [["a.py", code]], versions }, {
    ours: description(SHARED), implemented, refusedMethods: ["RoomService/PaintDoor"], claims: new Set(["video", "sub", "roomJoin"]),
    recipe, tested: new Map([["livekit-client", "2.10.3"]]),
  }).map((line) => line.replace("a.py: nodes do not implement ", ""));
}

test("what Meet uses and nodes lack is reported", () => {
  assert.deepEqual(meetProblems(BACKEND), []);
  for (const [code, want] of [
    ["client.room.knock(x)", "the method room.knock"],
    ["client.room.paint_door(x)", "the method room.paint_door"],
    ["async with lk.LiveKitAPI() as other:\n  other.bell.open_door(x)", "the method bell.open_door"],
    ['getattr(client._room, name); self.call("start_knocking")', "the method room.start_knocking"],
    ["OpenDoorRequest(\n  room=f(a, b),\n  novel=1,\n)", "the field OpenDoorRequest.novel"],
    ["lk.OpenDoorRequest(colour=1)", "the field OpenDoorRequest.colour"],
    ['options["colour"] = 1; OpenDoorRequest(**options)', "the field OpenDoorRequest.colour"],
    ["lk.KnockRequest()", "KnockRequest"],
    ["speed = lk.Speed.FAST", "Speed.FAST"],
    ["VideoGrants(can_knock=True)", "the grant can_knock"],
    ["token.with_door_config(x)", "the claim doorConfig"],
  ]) assert.deepEqual(meetProblems(`${BACKEND}\n${code}`), [want]);
});

test("the recipe lists each event that Meet handles, and Meet's SDK is not newer than the tested one", () => {
  assert.deepEqual(meetProblems(BACKEND, { recipe: "  events: door_shut # not door_opened" }), ["docs/visio.md omits the webhook event door_opened"]);
  assert.deepEqual(meetProblems(BACKEND, { versions: [["livekit-client", "2.9.9"], ["livekit-client", "2.10.3"]] }), []);
  assert.equal(meetProblems(BACKEND, { versions: [["livekit-client", "^2.11.0"]] }).length, 1);
});

test("a source in which nothing is recognised fails", () => {
  assert.equal(meetProblems("import livekit").length, 2);
});
