// What the host's page says about the gaps and parts of a recording.
import assert from "node:assert/strict";
import { test } from "node:test";
import { gapText } from "../state/missingmedia.js";
import { groupByCall } from "../state/timeline.js";
import { use } from "../../../web/page/i18n.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";

function say(language, where, at, length) {
  use(language, strings[language]);
  return gapText({ where, at_s: at, duration_s: length }).replace(/\s/g, " ");
}

test("a gap has its length in words, and its position as the player shows it", () => {
  assert.equal(say("en", "within", 723.9, 45.2), "Missing: 45 seconds at 12:03");
  assert.equal(say("en", "after", 10, 3659.7), "Missing: 1 hour 1 minute at the end");
  assert.equal(say("fr", "within", 3723, 61), "Il manque 1 minute 1 seconde à 1:02:03");
});

test("each kind of gap has its own sentence in every language", () => {
  const kinds = ["before", "within", "covered", "scattered", "between", "after"];
  for (const language of Object.keys(strings)) {
    assert.equal(new Set(kinds.map((where) => say(language, where, 5, 2))).size, kinds.length, language);
  }
});

const part = (id, start, missing) =>
  ({ id, kind: "recording", started: new Date(start * 1000).toISOString(), duration_s: 60, missing });

test("the parts of a recording stay together across a long gap", () => {
  const gap = (where) => [{ where, at_s: 60, duration_s: 540 }];
  assert.equal(groupByCall([part("a", 0, gap("between")), part("b", 600)]).length, 1);
  assert.equal(groupByCall([part("a", 0, gap("after")), part("b", 600)]).length, 2);
});
