// How the page finds the passage behind a decision or an action.
import assert from "node:assert/strict";
import { test } from "node:test";
import { countDoubts, entriesOf, excerpt, transcriptOf } from "../state/evidence.js";

const spansOf = (minutes) => entriesOf({ actions: null, ...minutes }).decisions.map(({ span }) => span);

test("an entry's passage comes from its evidence, or else from its time", () => {
  const decisions = ["checked", "first words", "added by a host", "from v1.3.0"];
  const evidence = [{ start: 7, end: 9 }, { start: 0, end: 0 }, {}, {}];
  assert.deepEqual(spansOf({ decisions, decision_times: [8, 0, 0, 5], decision_evidence: evidence }),
    [{ start: 7, end: 9 }, { start: 0, end: 0 }, undefined, { start: 5, end: 5 }]);
  assert.deepEqual(spansOf({ decisions: ["a", "b"], decision_times: [5, 0] }), [{ start: 5, end: 5 }, undefined]);
  assert.deepEqual(spansOf({ decisions: ["a"] }), [undefined]);
});

test("doubts of any kind count, in decisions and actions", () => {
  assert.equal(countDoubts({
    decisions: ["a", "b"], decision_evidence: [{ doubt: "no_passage" }, { start: 1, end: 1 }],
    actions: ["c"], action_evidence: [{ doubt: "of a later release" }],
  }), 2);
  assert.equal(countDoubts({ decisions: null, actions: ["c"] }), 0);
  assert.equal(countDoubts({ summary: "In 2030", summary_unmatched: ["2030"] }), 1);
});

test("an excerpt has the cited segments, and one on each side", () => {
  const segments = [[0, 4], [5, 12], [10, 14], [15, 19], [20, 30], [40, 44]].map(([start, end]) => ({ start, end }));
  for (const [what, start, end, want] of [
    ["several segments, after one that overlaps", 10, 15, [[5], [10, 15], [20]]],
    ["the first", 0, 0, [[], [0], [5]]],
    ["the last", 40, 40, [[20], [40], []]],
    ["merged into the previous segment", 25, 25, [[15], [20], [40]]],
    ["removed", 35, 35, [[20], [], [40]]],
  ]) {
    const starts = Object.values(excerpt(segments, { start, end })).map((part) => part.map((s) => s.start));
    assert.deepEqual(starts, want, what);
  }
  assert.deepEqual(excerpt([], { start: 1, end: 2 }), { before: [], cited: [], after: [] });
});

test("minutes lead to the newest text of their own transcript", () => {
  const item = (group, kind, edition) => ({
    id: `${group}${edition ? `_${edition}` : ""}-${kind}`, kind, edition, started: group[0],
    original: edition && `${group}-${kind}`, version: edition ? "2" : "1",
  });
  const minutes = item("a", "minutes"), approved = item("a", "minutes", "approved"), other = item("b", "transcript");
  const original = item("a", "transcript"), edited = item("a", "transcript", "edited");
  const shared = item("a", "transcript", "approved");
  assert.equal(transcriptOf(minutes, [other, original]), original);
  assert.equal(transcriptOf(approved, [other, original, edited]), edited);
  assert.equal(transcriptOf(item("a-copy", "minutes"), [other, edited, original]), edited);
  assert.equal(transcriptOf(approved, [approved, shared]), shared);
  assert.equal(transcriptOf(minutes, [minutes, other]), undefined);
});
