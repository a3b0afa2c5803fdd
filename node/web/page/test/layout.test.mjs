// The call screen's decisions that need no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { colourOf, initials } from "../ui/avatar.js";
import { partnerOf } from "../state/layout/pair.js";
import { arrangePinned } from "../state/layout/pinnedlayout.js";
import { GAP, Spotlight, arrange, large } from "../state/layout/stage.js";
import { compactSeats } from "../ui/call/toolbar.js";

test("on a phone, the hand and the chat keep their places when an attendee is given the floor", () => {
  const audience = ["hand", "react", "people-toggle", "chat-toggle"];
  assert.deepEqual(compactSeats(["microphone", "camera", "screen", ...audience]),
    ["microphone", "camera", "hand", "chat-toggle"]);
  assert.deepEqual(compactSeats(audience), ["react", "people-toggle", "hand", "chat-toggle"]);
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

test("the tiles fit the grid in any window", () => {
  assert.deepEqual([[1350, 600], [2500, 1300], [374, 540]].map(([w, h]) => arrange(150, w, h, false).seats),
    [12, 16, 6]);
  assert.deepEqual([[1350, 600], [374, 540]].map(([w, h]) => arrange(150, w, h, true).side), [true, false]);
  for (let width = 304; width < 2600; width += 97) {
    for (let height = 120; height < 1400; height += 61) {
      for (const [count, staged] of [1, 2, 3, 7, 150].flatMap((n) => [[n, false], [n, true]])) {
        const { seats, side, tile, big } = arrange(count, width, height, staged);
        const w = width - (side ? big.width + GAP : 0), h = height - (staged && !side ? big.height + GAP : 0);
        const room = Math.floor((w + GAP) / (tile.width + GAP)) * Math.floor((h + GAP) / (tile.height + GAP));
        assert(seats >= 2 && room >= Math.min(seats, count - staged), JSON.stringify({ width, height, count, staged }));
      }
    }
  }
});

test("a speaker keeps the stage for two seconds, and is not displaced by a louder one", () => {
  const spotlight = new Spotlight(), voice = ([identity, level]) => ({ identity, level, speaking: level > 0 });
  for (const [now, levels, want] of [
    [0, {}, ""], [0, { ada: 0, bob: 0 }, "ada"], [100, { ada: 0, bob: 0.5 }, "ada"],
    [2100, { ada: 0, bob: 0.5 }, "bob"],
    [9000, { ada: 0.9, bob: 0.1 }, "bob"], [9500, { ada: 0.9, bob: 0 }, "ada"], [9600, { bob: 0 }, "bob"],
  ]) assert.equal(spotlight.follow(Object.entries(levels).map(voice), now), want, `at ${now} ms`);
});

test("the large tile is the pinned one, or a shared screen, or the speaker's", () => {
  const cameras = ["me", "ada", "bob"].map((key) => ({ key })), all = [{ key: "slide", screen: true }, ...cameras];
  for (const [pictures, choice, want] of [
    [cameras, { view: "grid", speaker: "ada" }, ""], [cameras, { view: "speaker", speaker: "ada" }, "ada"],
    [all, { view: "grid" }, "slide"], [all, { pinned: "me", view: "grid" }, "me"],
    [cameras, { pinned: "gone", view: "grid" }, ""], [[cameras[0]], { view: "speaker", speaker: "" }, "me"],
  ]) assert.equal(large(pictures, choice), want);
});
