// The service's state around a call: the feeds, and what hosts see and may do.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { changeControl } from "../state/hostcontrols.js";
import { abandonsMeeting, pendingForHosts } from "../state/leaving.js";
import { announcedInCall, initialInCall, loopInCall, pollInCall } from "../state/loop/incall.js";
import { readAgain } from "../state/loop/polling.js";
import { setGroupsOpen, startModeration } from "../state/moderation.js";
import { applyOffer, changesSince, offersFor } from "../state/offers.js";
import {
  continueStream, dismissInterruption, dismissStreamFailure, isRecording, startStream, streamForm, streamWarning,
} from "../state/outputs.js";
import { describeRestrictions, describeWaiting } from "../state/waitingroom.js";
import { NO_KEY } from "../../../web/page/client/encryption/status.js";
import { Attribute, Kind } from "../../../web/page/client/messages.js";
import { participantOf } from "../../../web/page/client/participant.js";
import { editFields, valuesOf } from "../../../web/page/state/drafts.js";
import { setTranscription } from "../../../web/page/state/subtitles.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";
import { role, startCall } from "./meetcall.mjs";
import { crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const { en } = strings;
const ADA = { id: "a", name: "Ada", role: "guest" }, HELD = { id: "h", name: "Hal", role: "user", held: true };

async function startHost(t, self = role("host"), others = undefined) {
  const world = startCall(t, self, others);
  const status = { meeting: world.context.meeting, locked: false, screen_share: true, waiting: [] };
  world.client.routes["/state"] = status;
  const moderation = startModeration(world.context, world.call);
  await world.pass();
  return { ...world, status, moderation };
}

function startFeed(t, others) {
  const world = startCall(t, {}, others), received = [];
  const read = (state) =>
    pollInCall(state, "x", { route: "/x", watching: state.call.panel !== "", received: (_, response) => received.push(response) });
  t.mock.method(Math, "random", () => 0.9);
  world.client.routes["/x"] = 1;
  const feed = loopInCall(initialInCall(world.call), { io: world, reconcilers: [read] });
  return { ...world, feed, received, reads: (ms) => world.pass(ms).then(() => world.client.takeReads().length) };
}

test("a feed reads rarely, often while it is watched, and never during an outage", async (t) => {
  const { call, reads } = startFeed(t);
  assert.deepEqual([await reads(29_000), await reads(1100)], [1, 1]);
  call.update((state) => { state.panel = "chat"; });
  assert.equal(await reads(4500), 3);
  call.report({ recovering: true });
  assert.equal(await reads(10_000), 0);
  call.report({ recovering: false });
  assert.equal(await reads(100), 1);
});

test("a crowd spreads its reads after an announcement, and repeats them once", async (t) => {
  const { feed, reads } = startFeed(t, crowd(999));
  await reads();
  feed.update(announcedInCall, "x");
  assert.deepEqual([await reads(400), await reads(100), await reads(2100), await reads(20_000)], [0, 1, 1, 0]);
});

test("a late response does not undo a newer one", async (t) => {
  const { client, feed, received, pass } = startFeed(t), answers = [];
  await pass();
  client.routes["/x"] = () => new Promise((resolve) => { answers.push(resolve); });
  const both = [feed.perform(readAgain, "x"), feed.perform(readAgain, "x")];
  answers[1]("new");
  await pass();
  answers[0]("old");
  await Promise.all(both);
  assert.deepEqual(received, [1, "new"]);
});

test("who may do what to a participant", () => {
  const offers = (self, other, separatesVoices = false) => {
    const me = participantOf(info("me", self)), participant = other ? participantOf(info("ada", other)) : me;
    return offersFor(me, participant, separatesVoices).map(({ name }) => name).join(" ");
  };
  const host = role("host"), cohost = role("cohost"), raised = { attributes: { [Attribute.HAND]: "2026-01-01" } };
  const presenter = { attributes: { ...cohost.attributes, [Attribute.WEBINAR]: "presenter" } };
  assert.equal(offers({}, { open: true }), "");
  assert.equal(offers({ ...host, open: true }, undefined, true), "markShared makeInterpreter");
  assert.equal(offers(host, { open: true, ...raised }),
    "muteOne lowerOne makeInterpreter forbidScreen promote hold remove");
  assert.equal(offers(host, cohost), "makeInterpreter demote hold remove");
  assert.equal(offers(host, { kind: Kind.SIP }), "hold remove");
  for (const [self, other] of [[host, host], [cohost, host], [cohost, cohost]]) {
    assert.equal(offers(self, { open: true, ...other }), "muteOne makeInterpreter");
  }
  assert.equal(offers(presenter, { permission: { canPublish: false } }), "makeInterpreter giveFloor hold remove");
  assert.equal(offers(presenter, {}), "makeInterpreter takeFloor forbidScreen hold remove");
  assert.equal(offers(presenter, { attributes: { [Attribute.INTERPRETER]: "true" } }),
    "unmakeInterpreter forbidScreen hold remove");
});

test("the waiting room rings once for each visitor, and names nobody who was sent out", async (t) => {
  const { status, pass, takeTones } = await startHost(t), tones = [];
  for (const waiting of [[HELD], [HELD, ADA], [HELD, ADA]]) {
    status.waiting = waiting;
    await pass(2100);
    tones.push(takeTones());
  }
  assert.deepEqual(tones, [[], ["knock"], []]);
  assert.deepEqual([[], [HELD], [HELD, ADA]].map((waiting) => describeWaiting(waiting).match(/Ada|Hal|\d/g)),
    [null, ["1"], ["Ada", "1"]]);
  assert.equal(describeRestrictions({ waiting: [ADA] }), "");
  assert.equal(describeRestrictions({ waiting: [HELD], locked: true, screening: true }),
    `${en.restrictionLock} ${en.restrictionOut} ${en.restrictionEnd}`);
});

test("only a host or co-host reads the status and keeps the waiting room", async (t) => {
  const { call, client, status, moderation, pass } = await startHost(t, {});
  status.waiting = [ADA];
  await pass(40_000);
  assert.deepEqual(client.takeReads(), []);
  call.change("me", role("cohost"));
  await pass(100);
  assert.deepEqual([call.notices, moderation.state.status.waiting], [[en.youAreCohost], [ADA]]);
  call.change("me", {});
  assert.deepEqual([call.notices, moderation.state.status.waiting], [[en.youAreNotCohost], []]);
});

test("an interrupted recording is reported once, unless it ended before the call", async (t) => {
  const { call, client, context, pass, takeTones } = startCall(t, role("host"));
  const status = client.routes["/state"] = { meeting: context.meeting, waiting: [], interrupted_recording: "old" };
  const moderation = startModeration(context, call);
  async function report(id) {
    status.interrupted_recording = id;
    await pass(2100);
    return [moderation.state.interruption, ...takeTones()].join(" ");
  }
  assert.deepEqual([await report("old"), await report("a"), await report("a")], ["", "a chime", "a"]);
  moderation.update(dismissInterruption);
  assert.deepEqual([await report("a"), await report("b"), await report(undefined)], ["", "b chime", ""]);
});

test("a switch keeps the user's choice while the server lags, and returns if the server refuses", async (t) => {
  const { client, status, moderation, pass } = await startHost(t);
  await moderation.perform(changeControl, "lock", true);
  await pass(2100);
  assert.equal(moderation.state.controls.shown.lock, true);
  for (const locked of [true, false]) {
    status.locked = locked;
    await pass(2100);
    assert.equal(moderation.state.controls.shown.lock, locked);
  }
  client.routes["/lock"] = new ApiError("host_only");
  await assert.rejects(moderation.perform(changeControl, "lock", true), { code: "host_only" });
  assert.equal(moderation.state.controls.shown.lock, false);
});

test("a switch that is turned on and off in quick succession ends off", async (t) => {
  const { client, status, moderation, pass } = await startHost(t);
  client.routes["/lock"] = ({ on }) => new Promise((resolve) => {
    status.locked = on;
    setTimeout(resolve, 1500);
  });
  moderation.perform(changeControl, "lock", true);
  await pass(1000);
  moderation.perform(changeControl, "lock", false);
  await pass(5000);
  assert.deepEqual([client.takePosts().map(([, { on }]) => on), moderation.state.controls.shown.lock], [[true, false], false]);
});

test("minutes bring a transcript and subtitles, in the language chosen before", async (t) => {
  const { call, client, moderation } = await startHost(t);
  await moderation.perform(changeControl, "spoken-language", "fr");
  await moderation.perform(changeControl, "minutes-on", true);
  assert.deepEqual(client.takePosts(),
    [["/transcription", { on: true, language: "fr", transcript: true, minutes: true }]]);
  call.update(setTranscription, { state: "running", language: "fr", transcript: true, minutes: true });
  await moderation.perform(changeControl, "transcript-on", false);
  assert.deepEqual(client.takePosts(),
    [["/transcription", { on: true, language: "fr", transcript: false, minutes: false }]]);
  assert.equal(moderation.state.controls.shown["subtitles-on"], true);
});

test("the last host is asked before they abandon anything", async (t) => {
  const { call, status, moderation, pass } = await startHost(t, role("host"), []);
  const asked = () => abandonsMeeting(moderation.state) && pendingForHosts(moderation.state);
  assert.equal(asked(), false);
  moderation.update(setGroupsOpen, true);
  assert.deepEqual(asked(), []);
  moderation.update(setGroupsOpen, false);
  status.waiting = [ADA];
  await pass(2100);
  assert.deepEqual(asked(), ["1 visitor is waiting to be admitted."]);
  status.waiting = [];
  await pass(2100);
  call.change("ada");
  assert.deepEqual(asked(), []);
  call.report({ recording: true });
  assert.deepEqual(asked(), [en.pendingRecording]);
  call.change("ada", role("cohost"));
  assert.equal(asked(), false);
});

test("hosts are warned of a stream that fails, or that continues in a closed session", async (t) => {
  const { call, client, status, moderation, pass } = await startHost(t);
  const warningAfter = async (changes) => {
    Object.assign(status, changes);
    await pass(2100);
    return streamWarning(moderation.state);
  };
  call.report({ recording: true });
  assert.equal(await warningAfter({ stream: { id: "s", state: "live" }, recording: false }), "");
  client.takePosts();
  assert.equal(isRecording(moderation.state), false, "a stream is no recording");
  call.report({ name: "meeting-1-group-a", recording: false });
  assert.deepEqual(pendingForHosts(moderation.state), [en.pendingStream], "the stream outlasts a host who leaves from a group");
  assert.equal(await warningAfter({ locked: true }), "streamContinues");
  assert.equal(await warningAfter({ locked: false, waiting: [ADA] }), "");
  assert.equal(await warningAfter({ waiting: [HELD] }), "streamContinues");
  const stream = { state: "off", closed: true };
  assert.equal(await warningAfter({ stream }), "streamContinues", "an application's HLS output");
  assert.equal(await warningAfter({ stream: { ...stream, paused: true } }), "streamPaused");
  await moderation.perform(continueStream);
  assert.deepEqual(client.takePosts(), [["/stream/continue", {}]]);
  assert.equal(await warningAfter({ stream: { id: "s", state: "failed" } }), "streamFailed");
  moderation.update(dismissStreamFailure);
  assert.equal(streamWarning(moderation.state), "");
});

/** Makes the meeting an encrypted one. Returns a function that takes the decisions on keys since it was last called. */
function encrypt(call) {
  call.report({ keys: { ...NO_KEY, sending: true } });
  return () => call.take("decide").map(({ decision: { kind, on, identity } }) => `${kind} ${on ?? identity}`);
}

const REMOVE = { name: "remove", route: "/remove" };

test("the keys follow a removal and a lock on the click, even if the server hangs", async (t) => {
  const { call, client, moderation } = await startHost(t), decisions = encrypt(call), before = [];
  client.routes["/remove"] = client.routes["/lock"] = () => new Promise(() => { before.push(...decisions()); });
  moderation.perform(applyOffer, REMOVE, call.state.room.participants.get("ada"));
  moderation.perform(changeControl, "lock", true);
  moderation.perform(changeControl, "lock", false);
  assert.deepEqual([before, decisions(), call.notices], [["remove ada", "lock true"], ["lock false"], []]);
});

test("the keys adopt a lock that the server reports, but not one that the user has lifted since", async (t) => {
  const { call, client, status, moderation, pass } = await startHost(t), decisions = encrypt(call);
  client.routes["/lock"] = ({ on }) => new Promise((resolve) => {
    status.locked = on;
    setTimeout(resolve, 3000);
  });
  for (const on of [true, false]) moderation.perform(changeControl, "lock", on);
  await pass(10_000);
  assert.deepEqual(decisions(), ["lock true", "lock false"]);
  status.locked = true;
  await pass(6000);
  assert.deepEqual(decisions(), ["lock true"]);
});

test("a removal says how the participant has changed since the question, and spares one who now outranks it", async (t) => {
  const { call, client, moderation } = await startHost(t, role("cohost")), decisions = encrypt(call);
  const ada = call.state.room.participants.get("ada"), changes = () => changesSince(moderation.state, ada);
  assert.deepEqual(changes(), []);
  call.change("ada", { name: "Mayor", ...role("cohost") });
  assert.deepEqual(changes(), ["ada is now called Mayor", "Mayor is now a co-host."]);
  await assert.rejects(moderation.perform(applyOffer, REMOVE, ada), { code: "offer_outdated" });
  assert.deepEqual([decisions(), client.takePosts()], [[], []]);
  call.join(info("me", role("cohost")), ["bob"]);
  assert.deepEqual(changes(), ["ada is no longer in this room."]);
  await moderation.perform(applyOffer, REMOVE, ada);
  assert.deepEqual([decisions(), client.takePosts()], [["remove ada"], [["/remove", { identity: "ada", name: "ada" }]]]);
});

test("a stream key stays in memory until the stream starts, and goes to no other server unasked", async (t) => {
  const { client, status, moderation, pass } = await startHost(t), key = () => valuesOf(moderation.state, streamForm(moderation.state)).key;
  const list = (...servers) => {
    status.stream = { state: "off", servers };
    return pass(2100);
  };
  await list("rtmp://ours");
  moderation.update((state) => editFields(state, streamForm(state), { key: "secret" }));
  await list("rtmp://theirs");
  await assert.rejects(moderation.perform(startStream), { kind: "draftAudience" });
  await list("rtmp://ours");
  client.routes["/stream/start"] = new ApiError("unavailable");
  await assert.rejects(moderation.perform(startStream));
  assert.deepEqual([key(), JSON.stringify({ ...sessionStorage }).includes("secret")], ["secret", false]);
  client.routes["/stream/start"] = {};
  await moderation.perform(startStream);
  const request = ["/stream/start", { server: "rtmp://ours", key: "secret" }];
  assert.deepEqual([client.takePosts(), key()], [[request, request], ""]);
});
