// The call screen's decisions that need no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { colourOf, initials } from "../../../node/web/page/avatar.js";
import { levelOf } from "../../../node/web/page/notices.js";
import { partnerOf } from "../../../node/web/page/state/layout/pair.js";
import { arrangePinned } from "../../../node/web/page/state/layout/pinnedlayout.js";
import { Pins } from "../../../node/web/page/state/layout/pins.js";
import { GAP } from "../../../node/web/page/state/layout/stage.js";
import { seated } from "../../../node/web/page/toolbar.js";

test("on a phone, the hand and the chat keep their places when an attendee is given the floor", () => {
  const audience = ["hand", "react", "people-toggle", "chat-toggle"];
  assert.deepEqual(seated(["microphone", "camera", "screen", ...audience], true),
    ["microphone", "camera", "hand", "chat-toggle"]);
  assert.deepEqual(seated(audience, true), ["react", "people-toggle", "hand", "chat-toggle"]);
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

test("initials are letters of the name itself", () => {
  const names = {
    "Odile Marchand (DRH)": "OM", "[DSI] karim": "DK", "Lise Fontaine - Lyon": "LF", "Jean-Paul « Polo »": "JP",
    "Salle 12": "S", "ليلى حداد": "ل", "e\u0301mile": "E\u0301", "+33 6 12": "3", "🦊": "🦊", "?": "",
  };
  assert.deepEqual(Object.keys(names).map(initials), Object.values(names));
});

test("pinned tiles fit beside the large one in any window", () => {
  for (let width = 304; width < 2600; width += 97) {
    for (let height = 120; height < 1400; height += 61) {
      for (let count = 1; count <= 7; count++) {
        const { seats, side, tile, big } = arrangePinned(count, width, height);
        const across = Math.floor((width - (side ? big.width : -GAP)) / (tile.width + GAP));
        const down = Math.floor((height - (side ? -GAP : big.height)) / (tile.height + GAP));
        assert(count <= seats && seats <= across * down && big.width * big.height >= 0.4 * width * height,
          JSON.stringify({ width, height, count }));
      }
    }
  }
});

test("an interpreter is pinned until the user unpins them, and a slide keeps the stage", () => {
  const camera = (key, interpreter) => [key, { key, sid: key, person: { interpreter } }];
  const pictures = new Map([..."abcde"].map((key) => camera(key)).concat([camera("signs", true)])), pins = new Pins();
  pins.follow(pictures);
  assert.deepEqual([..."abcde"].map((key) => pins.toggle(pictures.get(key))), [true, true, true, true, false]);
  assert.deepEqual([pins.staged(pictures), pins.beside("a")], ["a", ["signs", "b", "c", "d"]]);
  pictures.set("slide", { key: "slide", screen: true, person: {} }).delete("b");
  pins.toggle(pictures.get("signs"));
  pins.follow(pictures);
  assert.deepEqual([pins.staged(pictures), pins.beside("slide")], ["", ["a", "c", "d"]]);
});
