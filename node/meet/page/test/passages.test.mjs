// How the transcript editor splits, merges and inserts passages, and what it sends to the node.
import assert from "node:assert/strict";
import { test } from "node:test";
import { conflictsOf, editFields, resolveConflicts } from "../../../web/page/state/drafts.js";
import { draftOf, fieldsOf, storedOf } from "../state/passagefields.js";
import {
  insert, merge, mergeRefusal, reassignByName, rename, revisionOf, samplesOf, setText, split,
} from "../state/passages.js";
import { locate } from "../state/timeline.js";

const SEGMENTS = [
  { start: 2, end: 12, name: "Hall", speaker: "1", text: "first second" },
  { start: 3, end: 4, name: "Ann", text: "yes" },
  { start: 12, end: 14, name: "Hall", speaker: "2", text: "third" },
  { start: 14, end: 16, name: "Hall", text: "", missing: true },
  { start: 40, end: 42, name: "Hall", speaker: "1", text: "the very last words" },
];

/** An editor whose draft passes through JSON after each edit, as it does in a reload. */
function council() {
  let kept = { drafts: {} }, stored = storedOf(SEGMENTS), current;
  const edits = () => kept.drafts.key?.edits ?? {}, form = () => ({ key: "key", stored: fieldsOf(stored, edits()) });
  return {
    get state() { return { ...draftOf(stored, edits()), current }; },
    get conflicts() { return conflictsOf(kept, form()); },
    update(edit, ...args) {
      const result = edit(this.state, ...args);
      editFields(kept, form(), result.fields);
      kept = JSON.parse(JSON.stringify(kept));
      current = result.current ?? current;
    },
    /** Another host saves these segments. */
    replace(segments) { stored = storedOf(segments); },
    resolve(winner) { resolveConflicts(kept, form(), winner); },
  };
}
const [FIRST, SECOND, THIRD, GAP, LAST] = storedOf(SEGMENTS).passages.keys();
const sent = ({ state }) => JSON.parse(JSON.stringify(revisionOf(state)));
const lines = ({ state: { passages, voices } }) => passages.map(({ voice, text }) => `${voices[voice].name}: ${text}`);
const NOTHING = { renames: [], changes: [], insertions: [] };

test("naming a voice sends one rename, however many passages it has", () => {
  const draft = council();
  assert.deepEqual(sent(draft), NOTHING);
  assert.deepEqual(samplesOf(draft.state, 0).map((p) => p.index), [4, 0]);
  draft.update(rename, 0, "Odile");
  draft.update(rename, 2, "Odile");
  draft.update(reassignByName, THIRD, " Odile ");
  draft.update(reassignByName, SECOND, "Lisa");
  draft.update(rename, 4, "Lise");
  assert.deepEqual(sent(draft), {
    renames: [{ from: "Hall (1)", to: "Odile" }, { from: "Hall (2)", to: "Odile" }],
    changes: [{ index: 1, end: 4, name: "Lise", text: "yes" }], insertions: [],
  });
  assert.equal(draft.state.voices.length, 5);
});

test("a split divides the time, and its second half follows an interruption", () => {
  const draft = council();
  for (const offset of [0, "first second".length]) draft.update(split, FIRST, offset);
  assert.deepEqual(sent(draft), NOTHING);
  draft.update(setText, FIRST, "a  bcde");
  draft.update(split, FIRST, 2);
  draft.update(split, draft.state.current, 2);
  assert.deepEqual(sent(draft), {
    renames: [], changes: [{ index: 0, end: 4, name: "Hall (1)", text: "a" }],
    insertions: [[4, 8, "bc"], [8, 12, "de"]]
      .map(([start, end, text]) => ({ before: 2, source: 0, start, end, name: "Hall (1)", text })),
  });
});

test("a merge keeps the first voice, and hides neither a gap nor a long pause", () => {
  const draft = council();
  const refusals = (...ids) => ids.map((id) => {
    const refusal = mergeRefusal(draft.state, id);
    draft.update(merge, id);
    return refusal;
  });
  assert.deepEqual(refusals(THIRD, GAP, LAST), ["gap", "gap", "last"]);
  draft.update(setText, GAP, "x".repeat(1360));
  assert.deepEqual(refusals(THIRD, GAP), ["length", "pause"]);
  draft.update(setText, GAP, "fourth");
  assert.deepEqual(refusals(FIRST, THIRD), [undefined, undefined]);
  assert.deepEqual(sent(draft).changes, [
    { index: 1, merged: true }, { index: 3, merged: true },
    { index: 0, end: 12, name: "Hall (1)", text: "first second yes" },
    { index: 2, end: 16, name: "Hall (2)", text: "third fourth" },
  ]);
});

test("an inserted passage lasts as long as its words, within the pause if there is one", () => {
  for (const [position, length, times] of [
    [0, 45, [1, 2]], [1, 45, [3, 6]], [4, 3, [16, 17]], [4, 45, [16, 19]], [4, 900, [16, 40]], [5, 900, [42, 72]],
  ]) {
    const draft = council();
    draft.update(insert, position, 0);
    assert.deepEqual(sent(draft), NOTHING);
    draft.update(setText, draft.state.current, "x".repeat(length));
    const [{ before, start, end }] = sent(draft).insertions;
    assert.deepEqual([before, start, end], [position, ...times]);
  }
});

test("any sequence of edits keeps the times ordered, and every word", () => {
  let seed = 89;
  const below = (n) => (seed = seed * 48271 % 2147483647) % n;
  const words = ({ passages }) => passages.map((p) => p.text).join("").replaceAll(" ", "").length;
  for (let round = 0; round < 60; round++) {
    const draft = council();
    let expected = words(draft.state);
    for (let step = 0; step < 30; step++) {
      const before = draft.state.passages, { id, text, voice } = before[below(before.length)], action = below(3);
      if (action === 0) draft.update(split, id, below(text.length + 1));
      if (action === 1) draft.update(merge, id);
      if (action === 2) {
        const position = below(before.length + 1);
        draft.update(insert, position, voice);
        draft.update(setText, draft.state.current, "new words");
        assert.equal(draft.state.passages[position].id, draft.state.current);
        expected += 8;
      }
      const list = draft.state.passages;
      assert.ok(list.every((p, i) => p.start >= (list[i - 1]?.start ?? 0) && p.end >= p.start), JSON.stringify(list));
      assert.equal(words(draft.state), expected);
    }
  }
});

test("corrections follow their passages and voices when another host has changed others", () => {
  const draft = council();
  draft.update(setText, LAST, "the end");
  draft.update(split, FIRST, 5);
  draft.update(rename, 1, "Anne");
  const named = SEGMENTS.map((s) => (s.speaker === "1" ? { ...s, name: "Odile", speaker: undefined } : s));
  draft.replace([{ start: 0, end: 1, name: "Ann", text: "hello" }, ...named]);
  assert.deepEqual(draft.conflicts, []);
  assert.deepEqual(lines(draft),
    ["Anne: hello", "Odile: first", "Anne: yes", "Odile: second", "Hall (2): third", "Hall: ", "Odile: the end"]);
  assert.deepEqual(sent(draft).changes.map(({ index }) => index), [1, 5]);
});

test("what both hosts have changed is a conflict, and either choice keeps the words of the chosen side", () => {
  for (const [winner, want] of [
    ["theirs", ["Hall (1): theirs", "Ann: yes", "Marc: third", "Hall: "]],
    ["mine", ["Hall (1): first second yes", "Lise: third", "Hall: ", "?: the end"]],
  ]) {
    const draft = council();
    draft.update(merge, FIRST);
    draft.update(rename, 2, "Lise");
    draft.update(setText, LAST, "the end");
    draft.replace(SEGMENTS.with(0, { ...SEGMENTS[0], text: "theirs" })
      .with(2, { ...SEGMENTS[2], name: "Marc", speaker: undefined }).slice(0, -1));
    assert.deepEqual(draft.conflicts, [`words ${FIRST}`, `name ${THIRD} Hall (2)`, `words ${LAST}`]);
    draft.resolve(winner);
    assert.deepEqual([draft.conflicts, lines(draft)], [[], want]);
  }
});

test("a new speaker can have the name that another has given up", () => {
  const draft = council();
  draft.update(rename, 1, "Bob");
  draft.update(reassignByName, FIRST, "Ann");
  draft.update(rename, 4, "Carla");
  draft.update(reassignByName, THIRD, "Ann");
  assert.deepEqual(lines(draft).slice(0, 3), ["Carla: first second", "Bob: yes", "Ann: third"]);
});

test("a passage is played from the recording that has most of it", () => {
  const at = (seconds) => new Date(seconds * 1000).toISOString();
  const recordings = [{ id: "a", started: at(100), duration_s: 20 }, { id: "b", started: at(122), duration_s: 60 }];
  const found = (start, end) => {
    const place = locate({ started: at(100) }, { start, end }, recordings);
    return place && [place.recording.id, place.start, place.end];
  };
  assert.deepEqual([found(-1, 3), found(19, 26), found(-5, -1), found(90, 95)],
    [["a", 0, 3], ["b", 0, 4], undefined, undefined]);
});
