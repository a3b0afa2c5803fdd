// What the page tells the node about its user's speech: the language, and whether the microphone is shared.
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { prefer, savePreferences } from "../state/preferences.js";
import { chooseRoomMicrophone, sharesMicrophone } from "../state/roommicrophone.js";
import { languageMenu } from "../state/spokenlanguage.js";
import { setTranscription } from "../state/subtitles.js";
import { readStatus } from "../state/transcript.js";
import { speak } from "../../../../bench/e2e/lib/texts.mjs";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

function storage() {
  const items = new Map();
  return { getItem: (key) => items.get(key) ?? null, setItem: (key, value) => items.set(key, value) };
}

beforeEach(() => { Object.assign(globalThis, { localStorage: storage(), sessionStorage: storage() }); });

const MARK = "maille.room_microphone", RUNNING = { state: "running", roomMicrophones: true };

/** Loads the page. Its functions return what the page then sends, or whether it adopts a host's change. */
function load(meeting = "council") {
  const call = new TestCall([], { meeting });
  call.subscribe((state, before) => savePreferences(meeting, state.preferences, before.preferences));
  const outcome = (act) => (...args) => {
    const { lastID } = call.state.notices;
    act(...args);
    const sent = call.take("attributes").map(({ attributes }) => attributes).find((attributes) => MARK in attributes);
    if (sent) return `sends "${sent[MARK]}"`;
    return call.state.notices.queue.some(({ id }) => id > lastID) ? "adopts" : "nothing";
  };
  return {
    call, wait: outcome((ms) => call.wait(ms)), start: outcome(() => call.update(setTranscription, RUNNING)),
    choose: outcome((shared) => call.update(chooseRoomMicrophone, shared)),
    report: outcome((value, sid = "PA_me") => call.change("me", { sid, attributes: { [MARK]: value } })),
  };
}

test("the user's mark is sent once the engine can use it, resent until it arrives, and remembered", () => {
  const { choose, start, report, wait } = load();
  assert.deepEqual([choose(true), start(), report(""), wait(10_000), report("true"), wait(60_000)],
    ["nothing", 'sends "true"', "nothing", 'sends "true"', "nothing", "nothing"]);
  assert.deepEqual([report("", "PA_2"), start()], ["nothing", 'sends "true"']);
  assert.equal(load("another").start(), 'sends "true"');
});

test("a host's removal of the mark stands, also after a reload, but only in that room", () => {
  const { choose, start, report, wait } = load();
  assert.deepEqual([start(), choose(true), report("true"), report(""), wait(60_000)],
    ["nothing", 'sends "true"', "nothing", "adopts", "nothing"]);
  assert.deepEqual([load().start(), load("another").start()], ["nothing", 'sends "true"']);
});

test("a host's mark stands, also if it came during a reconnect, and returns after a reload", () => {
  for (const sid of ["PA_me", "PA_2"]) {
    const { start, report } = load(sid);
    assert.deepEqual([start(), report("true", sid), report("true", sid)], ["nothing", "adopts", "nothing"]);
    assert.deepEqual([load(sid).start(), load("another").start()], ['sends "true"', "nothing"]);
  }
});

test("a user who changes their mind before the node has answered has the last word", () => {
  const { call, choose, start, report } = load();
  assert.deepEqual([start(), choose(true), choose(false), report("true"), report(""), sharesMicrophone(call.state)],
    ["nothing", 'sends "true"', "nothing", 'sends ""', "nothing", false]);
});

test("the spoken language is sent while a transcription runs, until the node has it", () => {
  const call = new TestCall([]), sent = () => call.take("attributes").map(({ attributes }) => attributes);
  const attributes = (spoken) => ({ "maille.page_language": "en", "maille.spoken_language": spoken });
  call.update(prefer, { spokenLanguage: "de" });
  assert.deepEqual(sent(), []);
  call.update(setTranscription, { state: "running", languages: ["fr"] });
  call.update(setTranscription, { state: "running", languages: ["fr", "de"] });
  call.wait(10_000);
  assert.deepEqual(sent(), ["", "de", "de"].map(attributes));
  call.join(info("me", { attributes: attributes("de") }), []);
  call.wait(60_000);
  assert.deepEqual(sent(), []);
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
    const { languages, roomMicrophones } = readStatus({ state: "running", ...more });
    return [languages, roomMicrophones];
  };
  assert.deepEqual(read({ languages: ["fr", "not a code"], room_microphones: true }), [["fr"], true]);
  assert.deepEqual(read({}), [undefined, false]);
});
