// Which tiles a call shows, and which videos it requests.
import assert from "node:assert/strict";
import { test } from "node:test";
import { t } from "../i18n.js";
import { tilesOf } from "../state/layout/tiles.js";
import { NO_SEATING, seat } from "../state/layout/seating.js";
import { marksOf } from "../state/names.js";
import { openPanel } from "../state/panels.js";
import { search } from "../state/people.js";
import { saveBandwidth } from "../state/problems.js";
import { windowChanged } from "../state/room.js";
import { expandScreen, togglePin, turnPage } from "../state/stage.js";
import { TestCall, crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const HAND = { handRaisedAt: "2026-01-01T10:00:00Z" }, INTERPRETER = { attributes: { "maille.interpreter": "true" } };
const widths = (call) => Object.fromEntries([...call.state.stage.sizes].map(([sid, { width }]) => [sid, width]));

test("speakers, hands and open microphones take the seats of the first page, and no other tile moves", () => {
  const call = new TestCall(crowd(149)), { roster } = call;
  let seating = NO_SEATING, now = 0;
  const page = (...fixed) => {
    seating = seat(seating, tilesOf([...roster.participants.values()], roster.self), fixed, 4, now += 100);
    return seating.shown.join(" ");
  };
  assert.equal(page(), "me p1 p2 p3");

  // Each speaker replaces the participant who has been silent longest.
  for (const [speaker, want] of [
    ["p149", "me p149 p2 p3"], ["p2", "me p149 p2 p3"], ["p70", "me p149 p2 p70"], ["p80", "me p80 p2 p70"],
  ]) {
    call.speak(speaker);
    assert.deepEqual([page(), page()], [want, want]);
  }

  // Raised hands and open microphones come after recent speakers, and cameras before initials.
  call.speak();
  call.change("p90", { camera: false, attributes: HAND });
  call.change("p91", { open: true });
  call.change("p92", { open: true, camera: false });
  assert.equal(page(), "me p80 p2 p70");
  now += 30_000;
  assert.equal(page(), "me p90 p91 p70");

  // Later pages do not change when their participants speak, and every participant is on exactly one page.
  const seen = page().split(" ");
  call.speak("p5");
  for (let number = 1; number < seating.pages; number++) {
    seating = { ...seating, page: number };
    seen.push(...page().split(" "));
  }
  assert.deepEqual(seen.sort(), [...roster.participants.keys()].sort());
  seating = { ...seating, page: 0 };
  assert.equal(page("p100"), "p100 me p90 p91 p5");
});

test("the pages wrap around, shrink with the meeting, and ask for the rest of a short roster", () => {
  const call = new TestCall(crowd(29), { short: true });
  call.update(turnPage, -1);
  assert.deepEqual([call.tiles, call.take("listAll").length], ["p24 p25 p26 p27 p28 p29", 1]);
  call.join(info("me"), ["p1", "p2"]);
  assert.deepEqual([call.tiles, call.state.stage.seating.pages], ["me p1 p2", 1]);
});

test("an interpreter is pinned until the user unpins them, and a slide keeps the stage", () => {
  const call = new TestCall([..."abcde", info("signs", INTERPRETER)]);
  const pinned = () => call.state.stage.tiles.filter((tile) => tile.pinned || tile.big).map(({ key }) => key).join(" ");
  for (const key of "abcde") call.update(togglePin, key);
  assert.deepEqual([pinned(), call.notices], ["a signs b c d", [t("pinLimit", { n: 4 })]]);
  call.change("e", { screen: true });
  call.change("b", { state: 3 });
  call.update(togglePin, "signs");
  assert.equal(pinned(), "e/screen-e a c d");
});

test("only the videos on screen are requested, and they pause while the user cannot see them", () => {
  const call = new TestCall(["ada", "bob", info("eve", { camera: false })]);
  const shown = { "camera-ada": 526, "camera-bob": 526 };
  assert.deepEqual(widths(call), shown);
  call.speak("ada");
  assert.deepEqual(call.take("watch"), []);
  call.change("bob", { camera: false }); // it returns without a negotiation
  assert.deepEqual(widths(call), shown);
  call.update(windowChanged, { hidden: true });
  assert.deepEqual([widths(call), call.take("watch").length], [{ "camera-ada": 0, "camera-bob": 0 }, 1]);
  call.update(windowChanged, { floating: true });
  assert.deepEqual([widths(call), call.state.stage.floating], [shown, ["ada", "bob", "eve"]]);
  call.update(windowChanged, { hidden: false, floating: false, narrow: true });
  call.update(openPanel, "chat");
  assert.equal(widths(call)["camera-ada"], 0);
});

test("a new session requests the same videos again", () => {
  const call = new TestCall();
  call.join(info("me", { sid: "PA_2" }), ["ada", "bob"]);
  assert.equal(call.take("watch").length, 1);
});

test("on a full page, a muted participant's video is smaller and slower", () => {
  const call = new TestCall([info("ada", { open: true }), ...crowd(30)]), { sizes, layout } = call.state.stage;
  assert.deepEqual([sizes.size, sizes.get("camera-ada").fps, sizes.get("camera-p1").fps], [11, 0, 15]);
  assert.equal(sizes.get("camera-p1").width, Math.round(layout.tile.width * 0.8));
});

test("without cameras, the user still gets screens and the interpreter", () => {
  const call = new TestCall([info("ada", { screen: true }), info("signs", INTERPRETER)]);
  call.update(saveBandwidth, true);
  assert.deepEqual(Object.keys(widths(call)), ["screen-ada", "camera-signs"]);
});

test("cameras shrink only once a screen share has started, but pause immediately", () => {
  const call = new TestCall(), before = widths(call)["camera-bob"];
  call.change("ada", { screen: true });
  assert.deepEqual(call.notices, [t("presents", { name: "ada" })]);
  call.wait(2499);
  assert.deepEqual(widths(call), { "screen-ada": 7680, "camera-ada": before, "camera-bob": before });
  call.wait(1);
  assert.equal(widths(call)["camera-bob"], 200);
  const hidden = new TestCall();
  hidden.change("ada", { screen: true });
  hidden.update(windowChanged, { hidden: true });
  assert.equal(widths(hidden)["camera-bob"], 0);
});

test("a shared screen fills a phone that is held sideways, and full screen ends with the sharing", () => {
  const call = new TestCall([info("ada", { screen: true }), "bob"]);
  call.update(windowChanged, { sideways: true });
  assert.equal(call.tiles, "ada/screen-ada");
  call.update(expandScreen, false);
  assert.equal(call.state.stage.expanded, false);
  call.update(expandScreen, true);
  call.take();
  call.change("ada");
  assert.deepEqual([call.tiles, call.take("fullScreen")], ["me ada bob", [{ type: "fullScreen", on: false }]]);
});

test("the participant list is searched by name and role, and nobody can claim a role", () => {
  const call = new TestCall(crowd(149));
  const claims = { "maille.guest": "true", "maille.role": "cohost", "maille.name": "Zoé Noël" };
  const find = (query) => search(call.state.room, query).slice(0, 5).map((p) => `${p.shortName} ${marksOf(p)}`.trim());
  call.change("p20", { name: "Zoé Noël (guest)", attributes: claims });
  call.change("p30", { kind: 3, attributes: HAND });
  call.change("p40", { permission: { canUpdateMetadata: true }, attributes: { ...claims, "maille.name": "Mayor" } });
  assert.deepEqual(find(""), ["me", "p30 Phone", "Zoé Noël Co-host · Guest", "p1", "p2"]);
  for (const query of [" NOEL zoe", "guest", "host"]) assert.deepEqual(find(query), ["Zoé Noël Co-host · Guest"]);
  assert.deepEqual([find("p40"), find("mayor"), find(".*")], [["p40"], [], []]);
});
