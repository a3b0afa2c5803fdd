// Small decisions of the page: pending chat, advice, shortcuts and texts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { failure, t as text } from "../../../node/web/page/i18n.js";
import { Adviser, senderFaults } from "../../../node/web/page/state/model/advice.js";
import { Outbox } from "../../../node/web/page/client/outbox.js";
import { place } from "../../../node/web/page/names.js";
import { permissionChanges } from "../../../node/web/page/permissions.js";
import { buttonFor } from "../../../node/web/page/shortcuts.js";
import "../lib/texts.mjs";

test("a new session sends the pending messages again, dated by their first attempt, and no others", () => {
  const packets = [], sent = [];
  const outbox = new Outbox((packet) => packets.push(packet), (message) => sent.push({ ...message }));
  const say = (id, now) => outbox.add(id, id, now) && outbox.flush(now);
  say("acknowledged", 1000);
  outbox.acknowledge(packets.length);
  say("pending", 2000);
  packets.length = 0;
  outbox.rejoined();
  outbox.flush(9000);
  outbox.acknowledge(packets.length);
  assert.deepEqual(packets.flatMap((p) => p.streamHeader?.streamId ?? []), ["pending"]);
  assert.deepEqual([sent.at(-1).delivery, sent.at(-1).sentAt], ["sent", 2000]);
});

test("the outbox refuses more than it can keep, and reports what a moderator has forbidden", () => {
  const last = new Map(), outbox = new Outbox(() => 0, ({ id, delivery }) => last.set(id, delivery));
  assert.equal(Array.from({ length: 30 }, (_, i) => outbox.add(String(i), "text", 0)).indexOf(false), 20);
  outbox.forbid();
  assert.deepEqual([...last.values()], Array(20).fill("failed"));
});

test("advice needs ten seconds of evidence, and stays dismissed", () => {
  const adviser = new Adviser();
  const shown = (samples) => [...samples].map((sample) => (adviser.observe({ cpuLimited: sample === "x" }), adviser.shown.size)).join("");
  assert.equal(shown("xxxx.xxxxx.....xxxxx"), "00000000011111000001");
  adviser.dismiss();
  assert.equal(shown("xxxxxx"), "000000");
});

test("a silent microphone and a CPU limit are read from the statistics", () => {
  const faults = (totalAudioEnergy, qualityLimitationReason, microphone) =>
    Object.values(senderFaults([{ trackIdentifier: "a", totalAudioEnergy }, { active: true, qualityLimitationReason }], microphone));
  assert.deepEqual(faults(0, "cpu", { id: "a" }), [true, true]);
  assert.deepEqual(faults(1e-6, "bandwidth", { id: "a" }), [false, false]);
  assert.deepEqual(faults(1, "none", { id: "a", muted: true }), [false, true]);
  assert.deepEqual(faults(0, "none", null), [false, false]);
});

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
  assert.deepEqual(["default", "lyon"].map((region) => place({ region, node: "sfu-1" })), ["", "Lyon"]);
});

test("the user is told which permissions have changed", () => {
  const may = (canPublish, ...canPublishSources) => ({ permission: { canPublish, canPublishSources } });
  assert.equal(permissionChanges(may(true), may(true, 1, 2)), text("screenForbidden"));
  assert.equal(permissionChanges(may(false), may(true, 2)), text("microphoneAllowed"));
  assert.equal(permissionChanges(may(true), may(false)), text("floorTaken"));
  assert.equal(permissionChanges(may(true), may(true, 1, 2, 3)), "");
});
