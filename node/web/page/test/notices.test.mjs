// What the call tells its user: notices, announcements, problems, and what a moderator has changed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Source, Topic } from "../client/messages.js";
import { t } from "../i18n.js";
import { handQueue, toggleHand } from "../state/hands.js";
import { Inbox } from "../state/inbox.js";
import { notify, reportDevice } from "../state/notices.js";
import { closePanel, goBack, togglePanel } from "../state/panels.js";
import { dismissProblems, levelOf, observeConnection, problemsOf } from "../state/problems.js";
import {
  REACTIONS, addTotals, readReaction, showReaction, writeReaction,
} from "../state/reactions.js";
import { announceArrivals } from "../state/room.js";
import { TestCall, crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const json = (value) => new TextEncoder().encode(JSON.stringify(value));
const raised = (time = "10:00:00") => ({ attributes: { handRaisedAt: `2026-01-01T${time}Z` } });

test("a notice replaces the last, unless that is important and must have its turn", () => {
  const call = new TestCall();
  call.update(notify, "one");
  call.update(notify, "two", { important: true });
  call.update(notify, "three");
  assert.deepEqual(call.notices, ["two", "three"]);
  call.wait(3499);
  assert.deepEqual(call.notices, ["two", "three"]);
  call.wait(1);
  assert.deepEqual(call.notices, ["three"]);
  call.wait(7000);
  assert.deepEqual([call.notices, call.state.wakeAt], [[], Infinity]);
});

test("notices from before the call follow its welcome, and a button's state is only spoken", () => {
  const call = new TestCall([], { enter: false });
  call.update(reportDevice, "microphoneOn");
  call.update(reportDevice, "cameraSwitched", "Dock");
  call.enter();
  assert.deepEqual(call.notices, [`${t("connected")} ${t("alone")} ${t("cameraSwitched", { label: "Dock" })}`]);
  assert.deepEqual([call.state.notices.spoken, call.take("focus")[0].ids], [[], ["meeting-name"]]);
  call.wait(60_000);
  call.update(reportDevice, "microphoneOff");
  assert.deepEqual([call.notices, call.state.notices.spoken.map(({ text }) => text)], [[], [t("microphoneOff")]]);
});

test("a return after an outage is reported, and an arrival in another room is not", () => {
  const call = new TestCall();
  call.connection("reconnecting");
  call.connection("connected");
  assert.deepEqual(call.notices, [t("back")]);
  call.wait(60_000);
  call.connection("reconnecting");
  call.join(info("me", { sid: "PA_2", permission: { canPublish: false } }), [info("eve", raised())], { name: "group" });
  call.connection("connected");
  assert.deepEqual(call.notices, []);
});

test("arrivals and tones are left out in a large meeting, but a host keeps the tones", () => {
  const host = info("me", { attributes: { "maille.role": "host" } });
  for (const [others, self, notices, cues] of [[5, undefined, 1, 1], [30, undefined, 0, 0], [30, host, 0, 1]]) {
    const call = new TestCall(crowd(others), { self });
    call.update(announceArrivals, [{ name: "Eve" }], []);
    assert.equal(call.notices.length, notices);
    call.change("p1", raised());
    assert.deepEqual([call.take("cue").length, call.notices], [cues, [t("raised", { name: "p1" })]]);
  }
});

test("hands queue by their time, and an invalid time is no hand", () => {
  const invalid = ["", "soon", "2026-01-01T00:00:00Z".padEnd(99)]
    .map((handRaisedAt, i) => info(`p${i}`, { attributes: { handRaisedAt } }));
  const call = new TestCall([info("ada", raised("10:00:05")), info("bob", raised()), ...invalid]);
  assert.deepEqual(handQueue(call.state.room).map(({ name }) => name), ["bob", "ada"]);
});

test("the user is told which permissions have changed, and their devices follow", () => {
  const { CAMERA, MICROPHONE, SCREEN_SHARE } = Source;
  const may = (canPublish, ...canPublishSources) => ({ permission: { canPublish, canPublishSources } });
  for (const [before, after, allowed, ...keys] of [
    [may(true), may(true, CAMERA, MICROPHONE), "microphone camera", "screenForbidden"],
    [may(false), may(true, MICROPHONE), "microphone", "microphoneAllowed"],
    [may(true), may(false), "", "floorTaken"],
    [may(true), may(true, CAMERA, MICROPHONE, SCREEN_SHARE), "microphone camera screen"],
    [may(true), { permission: { canPublishData: false } }, "microphone camera screen", "chatLimited"],
  ]) {
    const call = new TestCall([], { self: info("me", before) });
    call.change("me", after);
    assert.deepEqual(call.notices, keys.map((key) => t(key)));
    assert.equal(call.take("device").filter(({ event }) => event.on).map(({ event }) => event.input).join(" "),
      allowed);
  }
});

test("the permissions apply before the call is entered, and speaking does not apply them again", () => {
  const call = new TestCall(crowd(40), { enter: false, self: info("me", { permission: { canPublish: false } }) });
  assert.deepEqual(call.take("device").map(({ event }) => event.on ?? event.participants), [false, false, false, 41]);
  call.speak("me");
  assert.deepEqual(call.take("device"), []);
});

test("a lowered hand is reported as the user's or a host's doing, unless it goes down with the floor", () => {
  const call = new TestCall([], { self: info("me", { permission: { canPublish: false }, ...raised() }) });
  call.change("me", raised());
  call.change("me");
  assert.deepEqual(call.notices, [t("floorGiven")]);
  for (const [own, key] of [[false, "handLowered"], [true, "handDown"]]) {
    call.wait(60_000);
    toggleHand(call);
    call.change("me", { attributes: call.take("attributes")[0].attributes });
    assert.deepEqual(call.notices, [t("ownHand")]);
    if (own) toggleHand(call);
    call.change("me");
    assert.deepEqual(call.notices, [t(key)]);
  }
});

test("screen readers are told when the node reports a change of the recording or the transcription", () => {
  const call = new TestCall([], { enter: false, recording: true }), inbox = new Inbox(call, assert.fail);
  const send = (status, from = "") =>
    inbox.receive({ participantIdentity: from, user: { topic: Topic.TRANSCRIPTION, payload: json(status) } });
  for (const [act, ...keys] of [
    [() => call.enter(), "beingRecorded"],
    [() => send({ state: "running" }, "ada")],
    [() => send(null)],
    [() => send({ state: "running" }), "transcribing"],
    [() => send({ state: "unknown" })],
    [() => send({ state: "slow" }), "speechSlow"],
    [() => send({ state: "running", transcript: true }), "transcribingStored", "speechBack"],
    [() => call.report({ recording: false }), "recordingOver"],
    [() => send({ state: "down", transcript: true }), "speechDown", "transcriptGaps"],
    [() => send({ state: "stopped" }), "transcribingOver"],
  ]) {
    const { lastID } = call.state.notices;
    act();
    const said = call.state.notices.announcements.filter(({ id }) => id > lastID).map(({ text }) => text);
    assert.equal(said.join(), keys.map((key) => t(key)).join(" "));
  }
});

test("only known reactions count, five in three seconds from each participant", () => {
  for (const name of Object.keys(REACTIONS)) assert.equal(readReaction(writeReaction(name)), name);
  const heart = { type: "reactionReceived", data: { emoji: "red-heart" } };
  for (const payload of [
    writeReaction("unknown"), writeReaction("toString"), writeReaction(["red-heart"]),
    json({ ...heart, pad: "x".repeat(600) }),
    json({ ...heart, type: "other" }), json(null), new Uint8Array([123]), new Uint8Array([255]),
  ]) assert.equal(readReaction(payload), "");
  const call = new TestCall(), shown = () => call.state.reactions.recent.length;
  for (const from of [...Array(6).fill("ada"), "bob", "stranger"]) call.update(showReaction, from, "red-heart");
  assert.equal(shown(), 6);
  call.wait(3000);
  call.update(showReaction, "ada", "red-heart");
  call.update(addTotals, { "red-heart": 2, unknown: 1 });
  call.update(addTotals, { "red-heart": 3 });
  call.wait(1000);
  assert.deepEqual([shown(), call.state.reactions.totals], [1, { "red-heart": 5 }]);
  call.wait(3000);
  assert.deepEqual([shown(), call.state.reactions.totals], [0, {}]);
});

test("one panel is open at a time, and Back closes it but never the call", () => {
  const call = new TestCall(), focused = () => call.take("focus").flatMap(({ ids }) => ids);
  call.update(togglePanel, "people");
  call.update(togglePanel, "chat");
  assert.deepEqual([call.state.panel, focused()], ["chat", ["people-title", "text"]]);
  call.update(goBack);
  assert.deepEqual([call.state.panel, focused(), call.notices], ["", ["chat-toggle", "more"], []]);
  call.update(closePanel);
  call.update(goBack);
  assert.deepEqual([focused(), call.notices], [[], [t("backStays")]]);
});

test("advice needs ten seconds of evidence, and stays dismissed", () => {
  const call = new TestCall();
  const shown = (samples) => [...samples].map((sample) => {
    call.update(observeConnection, [{ active: true, qualityLimitationReason: sample === "x" ? "cpu" : "none" }], null);
    return problemsOf(call.state).length;
  }).join("");
  assert.equal(shown("xxxx.xxxxx.....xxxxx"), "00000000011111000001");
  call.update(dismissProblems);
  assert.equal(shown("xxxxxx"), "000000");
});

test("a silent microphone and a CPU limit are read from the statistics", () => {
  for (const [totalAudioEnergy, qualityLimitationReason, microphone, ...advice] of [
    [0, "cpu", { id: "a" }, "cpuLimited", "microphoneSilent"], [1e-6, "bandwidth", { id: "a" }],
    [1, "none", { id: "a", muted: true }, "microphoneSilent"], [0, "none", null],
  ]) {
    const call = new TestCall();
    const report = [{ trackIdentifier: "a", totalAudioEnergy }, { active: true, qualityLimitationReason }];
    for (let i = 0; i < 5; i++) call.update(observeConnection, report, microphone);
    assert.deepEqual(problemsOf(call.state), advice);
  }
});

test("only what the user must repair is red", () => {
  const keys = ["mutedOnEntry", "mutedByHost", "cameraAbsent", "reconnecting", "microphoneDenied", "soundBlocked"];
  assert.deepEqual(keys.map((key) => levelOf([key])), ["info", "info", "info", "wait", "act", "act"]);
  assert.equal(levelOf(["mutedOnEntry", "cameraBusy"]), "act");
});
