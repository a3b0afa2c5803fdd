// How the transcript editor splits, merges and inserts passages, and what it sends to the node.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Passages } from "../../../node/meet/page/state/passages.js";
import { locate } from "../../../node/meet/page/state/timeline.js";

const council = () => new Passages([
  { start: 2, end: 12, name: "Hall", speaker: "1", text: "first second" },
  { start: 3, end: 4, name: "Ann", text: "yes" },
  { start: 12, end: 14, name: "Hall", speaker: "2", text: "third" },
  { start: 14, end: 16, name: "Hall", text: "", missing: true },
  { start: 40, end: 42, name: "Hall", speaker: "1", text: "the very last words" },
]);
const sent = (passages) => JSON.parse(JSON.stringify(passages.revision()));
const NOTHING = { renames: [], changes: [], insertions: [] };

test("naming a voice sends one rename, however many passages it has", () => {
  const passages = council(), [first, , second] = passages.voices;
  assert.deepEqual(sent(passages), NOTHING);
  assert.deepEqual(passages.samplesOf(first).map((p) => p.index), [4, 0]);
  first.name = "Odile";
  second.name = "Odile";
  passages.list[2].voice = passages.voiceNamed(" Odile ");
  passages.list[1].voice = passages.voiceNamed("Lise");
  assert.deepEqual(sent(passages), {
    renames: [{ from: "Hall (1)", to: "Odile" }, { from: "Hall (2)", to: "Odile" }],
    changes: [{ index: 1, end: 4, name: "Lise", text: "yes" }], insertions: [],
  });
  assert.equal(passages.voices.length, 5);
});

test("a split divides the time, and its second half follows an interruption", () => {
  const passages = council(), [first] = passages.list;
  assert.equal(passages.split(first, 0) ?? passages.split(first, first.text.length), undefined);
  passages.setText(first, "a  bcde");
  passages.split(passages.split(first, 2), 2);
  assert.deepEqual(sent(passages), {
    renames: [], changes: [{ index: 0, end: 4, name: "Hall (1)", text: "a" }],
    insertions: [[4, 8, "bc"], [8, 12, "de"]]
      .map(([start, end, text]) => ({ before: 2, source: 0, start, end, name: "Hall (1)", text })),
  });
});

test("a merge keeps the first voice, and hides neither a gap nor a long pause", () => {
  const passages = council(), [first, , third, gap, last] = passages.list;
  assert.deepEqual([third, gap, last].map((p) => passages.merge(p)), ["gap", "gap", "last"]);
  passages.setText(gap, "x".repeat(1360));
  assert.deepEqual([third, gap].map((p) => passages.merge(p)), ["length", "pause"]);
  passages.setText(gap, "fourth");
  assert.deepEqual([first, third].map((p) => passages.merge(p)), [undefined, undefined]);
  assert.deepEqual(sent(passages).changes, [
    { index: 1, merged: true }, { index: 3, merged: true },
    { index: 0, end: 12, name: "Hall (1)", text: "first second yes" },
    { index: 2, end: 16, name: "Hall (2)", text: "third fourth" },
  ]);
});

test("an inserted passage lasts as long as its words, within the pause if there is one", () => {
  for (const [position, length, times] of [
    [0, 45, [1, 2]], [1, 45, [3, 6]], [4, 3, [16, 17]], [4, 45, [16, 19]], [4, 900, [16, 40]], [5, 900, [42, 72]],
  ]) {
    const passages = council(), added = passages.insert(position, passages.voices[0]);
    assert.deepEqual(sent(passages), NOTHING);
    passages.setText(added, "x".repeat(length));
    const [{ before, start, end }] = sent(passages).insertions;
    assert.deepEqual([before, start, end], [position, ...times]);
  }
});

test("any sequence of edits keeps the times ordered, and every word", () => {
  let seed = 89;
  const below = (n) => (seed = seed * 48271 % 2147483647) % n;
  const words = ({ list }) => list.map((p) => p.text).join("").replaceAll(" ", "").length;
  for (let round = 0; round < 200; round++) {
    const passages = council(), { list } = passages;
    let expected = words(passages);
    for (let step = 0; step < 30; step++) {
      const passage = list[below(list.length)], action = below(3);
      if (action === 0) passages.split(passage, below(passage.text.length + 1));
      if (action === 1) passages.merge(passage);
      if (action === 2) passages.setText(passages.insert(below(list.length + 1), passage.voice), "new words");
      if (action === 2) expected += 8;
      assert.ok(list.every((p, i) => p.start >= (list[i - 1]?.start ?? 0) && p.end >= p.start), JSON.stringify(list));
      assert.equal(words(passages), expected);
    }
  }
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
