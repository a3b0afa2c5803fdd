// The call screen's decisions that need no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { colourOf } from "../../../node/web/page/avatar.js";
import { levelOf } from "../../../node/web/page/notices.js";
import { partnerOf } from "../../../node/web/page/pair.js";
import { seated } from "../../../node/web/page/toolbar.js";

test("a phone's toolbar has three controls beside More and Leave, also in a webinar's audience", () => {
  const audience = ["hand", "react", "people-toggle", "chat-toggle"];
  assert.deepEqual(seated(["microphone", "camera", "screen", ...audience], true),
    ["microphone", "camera", "chat-toggle"]);
  assert.deepEqual(seated(audience, true), ["chat-toggle", "hand", "react"]);
});

test("only what the user must repair is red", () => {
  const levels = ["mutedOnEntry", "mutedByHost", "cameraAbsent", "reconnecting", "microphoneDenied",
    "soundBlocked"].map((key) => levelOf([key]));
  assert.deepEqual(levels, ["info", "info", "info", "wait", "act", "act"]);
  assert.equal(levelOf(["mutedOnEntry", "cameraBusy"]), "act");
});

test("the other participant fills the stage only in a call of two without a slide", () => {
  const me = { key: "me", mine: true }, other = { key: "other" };
  const calls = [[me], [me, other], [me, other, { key: "third" }], [me, { key: "slide", screen: true }],
    [other, { key: "b" }]];
  assert.deepEqual(calls.map(partnerOf), ["", "other", "", "", ""]);
});

test("avatars differ in colour", () => {
  assert(new Set(["Odile", "Karim", "Lise", "Guest 1", "Guest 2", "Guest 3"].map(colourOf)).size >= 4);
});
