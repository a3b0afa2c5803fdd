// What the page tells the node about its user's speech: the language, and whether the microphone is shared.
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { RoomMicrophone } from "../../../node/web/page/roommicrophone.js";
import { languageMenu } from "../../../node/web/page/spokenlanguage.js";
import { readStatus } from "../../../node/web/page/transcript.js";
import { speak } from "../lib/texts.mjs";

function storage() {
  const items = new Map();
  return { getItem: (key) => items.get(key) ?? null, setItem: (key, value) => items.set(key, value) };
}

beforeEach(() => { Object.assign(globalThis, { localStorage: storage(), sessionStorage: storage() }); });

/** Loads the page. Its function reports the node's attribute, and returns what the page sends or announces. */
function load(room = "council") {
  const microphone = new RoomMicrophone(room);
  const report = (value, { sid = "PA_1", now = 0, roomMicrophones = true } = {}) => {
    let outcome = "nothing";
    const changed = microphone.follow({
      self: { sid, attributes: { "maille.room_microphone": value } }, transcription: { roomMicrophones },
      send: ({ updateMetadata: { attributes } }) => { outcome = `sends "${attributes["maille.room_microphone"]}"`; },
    }, now);
    return changed ? "adopts" : outcome;
  };
  return { microphone, report };
}

test("the user's mark is sent once the engine can use it, resent until it arrives, and remembered", () => {
  const { microphone, report } = load();
  assert.equal(report(""), "nothing");
  microphone.choose(true);
  assert.deepEqual([report("", { roomMicrophones: false }), report(""), report(""), report("", { now: 10_000 })],
    ["nothing", 'sends "true"', "nothing", 'sends "true"']);
  assert.equal(report("true", { now: 10_100 }), "nothing");
  assert.equal(report("", { sid: "PA_2", now: 10_200 }), 'sends "true"');
  assert.equal(load("another").report(""), 'sends "true"');
});

test("a host's removal of the mark stands, also after a reload, but only in that room", () => {
  const { microphone, report } = load();
  microphone.choose(true);
  assert.deepEqual([report(""), report("true"), report(""), report("", { now: 60_000 })],
    ['sends "true"', "nothing", "adopts", "nothing"]);
  assert.deepEqual([load().report(""), load("another").report("")], ["nothing", 'sends "true"']);
});

test("a host's mark stands, also if it came during a reconnect, and returns after a reload", () => {
  for (const sid of ["PA_1", "PA_2"]) {
    const { report } = load(sid);
    assert.deepEqual([report(""), report("true", { sid }), report("true", { sid })], ["nothing", "adopts", "nothing"]);
    assert.deepEqual([load(sid).report(""), load("another").report("")], ['sends "true"', "nothing"]);
  }
});

test("a user who changes their mind before the node has answered has the last word", () => {
  const { microphone, report } = load();
  microphone.choose(true);
  assert.equal(report(""), 'sends "true"');
  microphone.choose(false);
  assert.deepEqual([report(""), report("true"), report(""), microphone.marked],
    ["nothing", 'sends ""', "nothing", false]);
});

test("a language menu has the engine's languages by name after the page's, or else a short list", () => {
  const codes = (supported) => languageMenu(supported).map(({ code }) => code).join();
  speak("fr");
  assert.equal(codes(["sv", "en", "el", "fr", "de"]), ",fr,de,en,el,sv");
  speak("en");
  assert.equal(codes(["sv", "en", "el", "fr", "de"]), ",en,fr,de,el,sv");
  assert.equal(codes(undefined), ",fr,en,de,es,it,nl,pl,pt,ro,uk,ar,zh");
});

test("the notice says what the speech server can do", () => {
  const read = (more) => {
    const payload = new TextEncoder().encode(JSON.stringify({ state: "running", ...more }));
    const { languages, roomMicrophones } = readStatus({ user: { topic: "maille.transcription", payload } });
    return [languages, roomMicrophones];
  };
  assert.deepEqual(read({ languages: ["fr", "not a code"], room_microphones: true }), [["fr"], true]);
  assert.deepEqual(read({}), [undefined, false]);
});
