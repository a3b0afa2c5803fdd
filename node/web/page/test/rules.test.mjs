// Small decisions of the page: shortcuts and texts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstKnown } from "../browser/language.js";
import { failure, t as text } from "../i18n.js";
import { placeOf } from "../state/names.js";
import { buttonFor } from "../ui/call/shortcuts.js";
import "../../../../bench/e2e/lib/texts.mjs";

test("shortcuts need the system's modifier, unless single keys are enabled", () => {
  for (const [event, options, button] of [
    [{ key: "m" }, {}], [{ key: "m" }, { singleKeys: true }, "microphone"], [{ key: "v", ctrlKey: true }, { singleKeys: true }],
    [{ key: "d", ctrlKey: true }, {}, "microphone"], [{ key: "H", ctrlKey: true, shiftKey: true }, {}, "hand"], [{ key: "e", ctrlKey: true, altKey: true }, {}],
    [{ key: "e", ctrlKey: true }, { apple: true }], [{ key: "e", metaKey: true }, { apple: true }, "camera"],
  ]) assert.equal(buttonFor(event, options), button, JSON.stringify(event));
});

test("texts quote neither exceptions nor the server, and name no node", (t) => {
  t.mock.method(console, "error", () => {});
  assert.equal(failure(new TypeError("raw")), text("unexpected"));
  for (const kind of ["token", "node", "tokenFailed", "error_unknown"]) assert.doesNotMatch(failure({ kind, text: "raw", message: "raw" }), /raw|\(\)/);
  assert.deepEqual(["default", "lyon"].map((region) => placeOf({ region, node: "sfu-1" })), ["", "Lyon"]);
});

test("the page takes the first of the browser's languages that it has", () => {
  assert.deepEqual([["fr-CA", "en"], ["es", "de"], ["es"], []].map(firstKnown), ["fr", "de", "en", "en"]);
});

test("each failure has its own sentence", () => {
  const failures = [{ kind: "left", text: "4" }, { kind: "token" }, { kind: "left", text: "99" },
    { kind: "cameraDenied" }];
  assert.deepEqual(failures.map(failure), [
    "A host removed you from the meeting.", "This invitation is not valid, or has expired. Ask for a new one.",
    "You were disconnected (reason 99). You can join again.",
    "Camera access is blocked. Allow it using the icon in the address bar, then turn the camera on.",
  ]);
});
