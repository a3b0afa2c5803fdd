// "I am in the meeting room", the speaker mute, and the capture without audio processing.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { startGroups } from "../../../meet/page/state/groups/groups.js";
import { acceptInvitation, useAudio } from "../../../meet/page/state/groups/requests.js";
import { handleOf } from "../../../meet/page/ui/call/handles.js";
import { groupCards } from "../../../meet/page/ui/groups/cards.js";
import { Action, Attribute, ParticipantState } from "../client/messages.js";
import { Session } from "../client/session.js";
import { Subscriptions } from "../client/subscriptions.js";
import { t as text } from "../i18n.js";
import { Controller } from "../media/controller.js";
import {
  chooseCompanion, chooseRoomDevice, roomDeviceChoices, seatingMarks,
} from "../state/companion.js";
import { cue, ring } from "../state/notices.js";
import { search } from "../state/people.js";
import { storePreferences } from "../state/preferences.js";
import { audioChanged, silenceOf } from "../state/problems.js";
import { devicesChanged } from "../state/room.js";
import { isCompanion } from "../state/silence.js";
import { muteSpeaker } from "../state/speakermute.js";
import { indicatorsOf } from "../ui/call/header.js";
import { fakeBrowser } from "./fakebrowser.mjs";
import { startCall } from "../../../meet/page/test/meetcall.mjs";
import { TestCall, crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const OWN_ATTRIBUTES = { permission: { canUpdateMetadata: true } };
const GONE = { state: ParticipantState.DISCONNECTED };
const seated = (device, more) => ({ camera: false, attributes: { [Attribute.COMPANION]: device, ...more } });
const marksSent = (call) => call.take("markCompanion").map(({ value }) => value);
const indicators = (call) => indicatorsOf(call.state).filter(({ sentence }) => sentence).map(({ id }) => id).join();

/** Returns the effects on audio and devices since the last time. */
const audioEffects = (call) => call.effects.splice(0).flatMap(({ type, on, event }) => {
  if (type === "device") return event.type === "allowed" ? [] : `${event.input ?? event.type} ${event.on}`;
  return type.endsWith("Audio") ? `${type} ${on ?? ""}`.trim() : [];
});

test("a companion gives up the audio and the camera, and gets the audio back", () => {
  const call = new TestCall();
  call.update(muteSpeaker, true);
  call.update(chooseCompanion, true);
  assert.deepEqual(audioEffects(call), ["companion true", "receiveAudio false", "releaseAudio", "camera false"]);
  assert.equal(indicators(call), "companion");
  call.update(chooseCompanion, false);
  assert.deepEqual(audioEffects(call), ["companion false", "receiveAudio true", "takeAudio"]);
  assert.deepEqual([indicators(call), call.notices], ["", [text("companionOff")]]);
});

test("after a reload, a companion keeps the camera and takes no other tab's audio, but only in that meeting", (t) => {
  fakeBrowser(t);
  storePreferences("table", { companion: "ada" });
  const call = new TestCall(undefined, { meeting: "table", enter: false, self: info("me", OWN_ATTRIBUTES) });
  call.take();
  call.enter();
  assert.equal(call.effects.find(({ type }) => type === "markCompanion").value, "ada");
  assert.deepEqual([audioEffects(call), isCompanion(call.state)], [[], true]);
  assert(!isCompanion(new TestCall().state));
});

test("a silent page plays no tone, and does not ask for a click to play", () => {
  for (const silence of [chooseCompanion, muteSpeaker]) {
    const call = new TestCall();
    call.update(audioChanged, { audioBlocked: true, audioElsewhere: false });
    call.update(silence, true);
    call.take();
    call.update(cue, "hand");
    call.update(ring);
    assert.deepEqual([call.effects, silenceOf(call.state)], [[], ""]);
  }
});

test("a muted speaker has an indicator, and a reminder when the user unmutes", () => {
  const call = new TestCall();
  const want = (wanted) => call.update(devicesChanged,
    { ...call.state.devices, inputs: { ...call.state.devices.inputs, microphone: { wanted } } });
  call.update(muteSpeaker, true);
  want(false);
  call.wait(60_000);
  assert.deepEqual([indicators(call), call.notices], ["speaker-muted", []]);
  want(true);
  assert.deepEqual(call.notices, [text("speakerMuted")]);
});

test("a companion receives screens and interpreters, and no other camera", () => {
  const interpreter = info("bob", { attributes: { [Attribute.INTERPRETER]: "true" } });
  const call = new TestCall(["ada", interpreter]), received = () => [...call.state.stage.sizes.keys()].sort().join();
  assert.equal(received(), "camera-ada,camera-bob");
  call.update(chooseCompanion, true);
  assert.equal(received(), "camera-bob");
  call.change("ada", { screen: true });
  assert.equal(received(), "camera-bob,screen-ada");
});

test("a companion has a tile only with a camera, a hand or an open microphone", () => {
  const call = new TestCall(["ada", "bob"]), hasTile = (options) => {
    call.change("bob", options);
    return call.state.stage.allTiles.has("bob");
  };
  const hand = { [Attribute.HAND]: "2026-01-01T10:00:00Z" };
  const idle = seated("ada"), cases = [idle, { ...idle, camera: true }, seated("ada", hand), { ...idle, open: true }];
  assert.deepEqual(cases.map(hasTile), [false, true, true, true]);
});

test("the attribute follows the choice, also into a new session, and is retried for a while", () => {
  const call = new TestCall(undefined, { self: info("me", OWN_ATTRIBUTES) });
  call.update(chooseCompanion, true);
  call.change("me", { ...OWN_ATTRIBUTES, ...seated("true") });
  call.wait(60_000);
  assert.deepEqual(marksSent(call), ["true"]);
  call.update(chooseRoomDevice, "ada");
  call.change("me", { ...OWN_ATTRIBUTES, ...seated("ada") });
  call.join(info("me", { ...OWN_ATTRIBUTES, sid: "PA_2" }), ["ada"], { recovering: true });
  call.wait(60_000);
  assert.deepEqual(marksSent(call), ["ada"]);
  call.report({ recovering: false });
  call.wait(30_000);
  assert.deepEqual([marksSent(call).length, call.notices], [6, [text("companionUnmarked")]]);
  call.wait(600_000);
  assert.deepEqual(marksSent(call), []);
  call.update(chooseCompanion, false);
  call.change("me", { ...OWN_ATTRIBUTES, ...seated("ada"), sid: "PA_2" }); // the late effect of a request
  assert.deepEqual(marksSent(call), [""]);
});

test("a token without the permission still gives the mode, and sends nothing", () => {
  const call = new TestCall();
  call.update(chooseCompanion, true);
  call.wait(60_000);
  assert.deepEqual([isCompanion(call.state), marksSent(call)], [true, []]);
});

test("the list shows who sits together, while the room's device is there", () => {
  const call = new TestCall([info("ada", seated("zoe")), "bob", info("eve", seated("true")), "zoe"]);
  const order = (query = "") => search(call.state.room, query).map(({ identity }) => identity).join();
  const marks = () => Object.fromEntries(seatingMarks(call.state.room));
  const together = {
    ada: text("markCompanionOf", { name: "zoe" }), eve: text("markCompanion"), zoe: text("markRoomDevice", { n: 1 }),
  };
  assert.deepEqual([order(), order("zoe"), marks()], ["me,bob,eve,zoe,ada", "zoe,ada", together]);
  assert.deepEqual(roomDeviceChoices(call.state.room).map(({ identity }) => identity), ["bob", "zoe"]);
  call.update(chooseCompanion, true);
  call.update(chooseRoomDevice, "zoe");
  for (const lost of [GONE, seated("ada")]) {
    call.change("zoe", lost);
    assert.deepEqual([marks().ada, call.notices], [text("markCompanion"), [text("roomDeviceLost", { name: "zoe" })]]);
    call.change("zoe");
    assert.deepEqual([marks(), call.state.preferences.companion], [together, "zoe"]);
  }
});

test("a group asks a companion, who has audio only until the step that reports the main room", async (t) => {
  const { call, client, context, pass } = startCall(t, OWN_ATTRIBUTES), list = [{ id: "a", name: "A" }];
  const move = (name) => call.join(info("me", { ...OWN_ATTRIBUTES, sid: `PA_${name}` }), ["ada"], { name });
  client.routes["/groups"] = { groups: list, own: "", invited: "a", left_ms: 0 };
  call.update(chooseCompanion, true);
  const groups = startGroups(context, call), card = () => groupCards(handleOf(groups, call)).map((each) => each.text).join("");
  await pass();
  assert.deepEqual([card(), client.takePosts()], [text("groupsInvited", { name: "A" }), []]);

  client.routes["/groups/choose"] = new Error("refused");
  await assert.rejects(groups.perform(acceptInvitation, "a", true));
  move("main-group-a");
  assert(isCompanion(call.state), "a failed request has suspended the mode");
  move("main");

  client.routes["/groups/choose"] = {};
  await groups.perform(acceptInvitation, "a", true);
  assert(isCompanion(call.state), "the audio starts before the move");
  call.take();
  move("main-group-a");
  move("main-group-b");
  assert.deepEqual(audioEffects(call), ["companion false", "receiveAudio true", "takeAudio"]);
  move("main");
  assert.deepEqual(audioEffects(call).slice(0, 3), ["companion true", "receiveAudio false", "releaseAudio"]);

  client.routes["/groups"] = { groups: list, own: "a", left_ms: 0 };
  move("main-group-a");
  await pass(1000);
  assert(card().endsWith(text("groupsWithoutAudio")), "the last answer holds for the next groups");
  groups.update(useAudio, true);
  assert(!isCompanion(call.state));
});

test("audio subscriptions and shared streams end, stay off after a resume, and return", () => {
  const subscriptions = new Subscriptions();
  const tracks = (n) => crowd(n).flatMap((identity) => info(identity).tracks.slice(1));
  const own = (subscribe) => ({ subscription: { trackSids: ["microphone-p1"], subscribe } });
  const shared = (enabled) => ({ sharedAudio: { enabled } }), media = new Map([["stream", { kind: "audio" }]]);
  subscriptions.connected({ sharedAudio: true });
  assert.deepEqual([...subscriptions.hear(tracks(1)), ...subscriptions.hear(tracks(20))], [own(true), shared(true)]);
  assert.deepEqual(subscriptions.receiveAudio(false, tracks(20)), [shared(false), own(false)]);
  assert.deepEqual([...subscriptions.audible(media), ...subscriptions.state.trackSids, subscriptions.shared], [false]);
  assert.deepEqual(subscriptions.resumed(tracks(20)), [shared(false), own(false)]);
  assert.deepEqual(subscriptions.receiveAudio(true, tracks(20)), [shared(true), own(true)]);
  assert.equal(subscriptions.audible(media).length, 1);
});

async function joinCall(t) {
  const browser = fakeBrowser(t), controller = new Controller();
  const on = { event: (event) => controller.dispatch(event) };
  const session = new Session({ bases: ["http://paris"], regions: [], token: "", on });
  controller.join({ session, ended: assert.fail });
  await settle();
  return { browser, controller, session };
}

test("a page that declines the audio on arriving in a room never subscribes to it", async (t) => {
  const { browser, session } = await joinCall(t);
  session.on.changed = () => {
    if (session.report().name !== "main") return;
    session.on.changed = () => {};
    session.receiveAudio(false);
  };
  const join = { room: { name: "main" }, participant: info("me"), otherParticipants: [info("ada", { open: true })] };
  for (let i = 0; i < 2; i++) {
    browser.answers.push({ join });
    await settle(browser.socket.say({ leave: { action: Action.RECONNECT } }));
    assert.deepEqual([session.roster.count, browser.socket.sent("subscription")], [2, []]);
  }
});

test("a speaker of the last session does not keep speaking on a page that hears nobody", async (t) => {
  const { browser, session } = await joinCall(t), ada = info("ada", { open: true });
  browser.socket.say({ update: { participants: [ada] } });
  browser.socket.say({ speakersChanged: { speakers: [{ sid: ada.sid, active: true, level: 1 }] } });
  assert(session.roster.participants.get("ada").speaking);
  browser.answers.push({ join: { participant: info("me"), otherParticipants: [ada] } });
  await settle(browser.socket.say({ leave: { action: Action.RECONNECT } }));
  assert(!session.roster.participants.get("ada").speaking);
});

test("a companion's microphone and the audio of their screen are closed", async (t) => {
  const { browser, controller } = await joinCall(t);
  browser.settings = { displaySurface: "browser" };
  await settle(controller.dispatch({ type: "want", input: "screen", on: true }));
  assert.equal(browser.live("audio").length, 2);
  controller.dispatch({ type: "companion", on: true });
  assert.deepEqual([browser.live("audio").length, browser.live("video").length], [0, 2]);
  for (const on of [false, true]) await settle(controller.dispatch({ type: "want", input: "screen", on }));
  assert.equal(browser.live("audio").length, 0);
});

test("turning off audio processing reopens the microphone without the noise filter, and is remembered", async (t) => {
  const { browser, controller } = await joinCall(t);
  controller.state.inputs.microphone.filtered = true;
  await settle(controller.choose({ type: "unprocessed", on: true }));
  const { echoCancellation, noiseSuppression, autoGainControl } = browser.constraints.audio;
  assert.deepEqual([echoCancellation, noiseSuppression, autoGainControl], [false, false, false]);
  assert.deepEqual([browser.live("audio").length, new Controller().state.unprocessed], [1, true]);
});
