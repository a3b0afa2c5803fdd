// How the page joins subtitles into paragraphs, and scrolls them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY, advance } from "../state/rollup.js";
import { withSegment } from "../state/transcript.js";

test("segments join into paragraphs, can be revised, and are limited", () => {
  let paragraphs = [];
  const add = (name, id, text, now) => {
    paragraphs = withSegment(paragraphs, { identity: name, name }, { id, text }, { now });
  };
  add("Ada", "1", "Good", 0);
  add("Ada", "2", " mourning", 500);
  add("Bob", "2", "Hello", 1000);
  add("Ada", "2", "morning.", 2000);
  add("Eve", "3", " ", 2000);
  add("Bob", "SG_b_1", "We", 20000);
  add("Ada", "SG_a_1", "Yes.", 20500);
  add("Bob", "SG_b_2", "start.", 21000);
  assert.deepEqual(paragraphs.map((p) => p.text), ["Good morning.", "Hello", "We start.", "Yes."]);
  for (let i = 0; i < 3000; i++) add("Bob", "", "x".repeat(5000), 30000);
  assert.deepEqual([paragraphs.length, paragraphs.at(-1).text.length], [2000, 2000]);
});

/** Plays [time, speaker, number of words] on a screen, and returns each word's delay and time on screen. */
function watch(script, wordsPerLine, rows) {
  const STEP = 250, words = [];
  let rollUp = EMPTY;
  for (let now = 0; now < 90000; now += STEP) {
    for (const [, name, count] of script.filter(([at]) => at === now)) {
      const text = Array.from({ length: count }, () => String(words.push({ at: now, shown: 0 }) - 1).padStart(5, "0")).join(" ");
      const segment = { id: `SG_${name}_${now / 1000}`, text };
      rollUp = { ...rollUp, paragraphs: withSegment(rollUp.paragraphs, { identity: name, name }, segment, { now }) };
    }
    const wrap = ({ text }) => text.match(new RegExp(`(\\d+ ?){1,${wordsPerLine}}`, "g"));
    rollUp = advance(rollUp, rollUp.paragraphs.map((p) => wrap(p).length), rows, now);
    const screen = rollUp.paragraphs.flatMap((p) => ["", ...wrap(p)]).slice(rollUp.offset + 1, rollUp.offset + rows);
    for (const word of (screen.join(" ").match(/\d+/g) ?? []).map((i) => words[Number(i)])) {
      word.delay ??= now - word.at;
      word.shown += STEP;
    }
  }
  assert.equal(rollUp.paragraphs.length, 0);
  return { delay: Math.max(...words.map((w) => w.delay)), shown: Math.min(...words.map((w) => w.shown)) };
}

const fluent = (name, seconds) => Array.from({ length: seconds }, (_, i) => [1000 * i, name, 3]);

for (const [screen, ...size] of [["a laptop", 15, 4], ["a phone", 5, 5]]) {
  for (const [what, script, maxDelay] of [
    ["replies to a long sentence", [[0, "Ada", 29], [750, "Bob", 1], [1500, "Eve", 1]], 7000],
    ["fluent speech", fluent("Ada", 60), 500],
    ["two people at once", [...fluent("Ada", 10), ...fluent("Bob", 10)], 8000],
  ]) {
    test(`every word can be read on ${screen}: ${what}`, () => {
      const { delay, shown } = watch(script, ...size);
      assert.ok(shown >= 1500 && delay <= maxDelay, `shown for ${shown} ms, after ${delay} ms`);
    });
  }
}
