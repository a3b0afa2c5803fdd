// "Hide my own video": the tiles that remain, and the signs that the camera is still on.
import assert from "node:assert/strict";
import { test } from "node:test";
import { t } from "../i18n.js";
import { loadPreferences, prefer, savePreferences } from "../state/preferences.js";
import { devicesChanged } from "../state/room.js";
import { toggleSelfView } from "../state/selfview.js";
import { togglePin } from "../state/stage.js";
import { indicatorsOf } from "../ui/call/header.js";
import { stage } from "../ui/call/grid.js";
import { TestCall } from "../../../../bench/e2e/test/pagecall.mjs";

const indicator = (call) => indicatorsOf(call.state).find(({ id }) => id === "camera-on").sentence;
const announced = (call) => call.state.notices.politeAnnouncements.map(({ text }) => text);

function setCamera(call, wanted) {
  const { devices } = call.state, { inputs } = devices;
  call.update(devicesChanged, { ...devices, inputs: { ...inputs, camera: { ...inputs.camera, wanted } } });
}

test("the other tiles take the space of the hidden tile, and the camera is not touched", () => {
  const call = new TestCall(), { width } = call.state.stage.layout.tile;
  call.update(toggleSelfView);
  assert.deepEqual([call.tiles, call.take("device")], ["ada bob", []]);
  assert(call.state.stage.layout.tile.width > width);
  call.update(toggleSelfView);
  assert.deepEqual([call.tiles.split(" ").sort(), call.notices], [["ada", "bob", "me"], [t("selfViewShown")]]);
});

test("in a call of two, the other participant fills the stage without an inset", () => {
  const call = new TestCall(["ada"]);
  call.update(toggleSelfView);
  const { pair, layout } = call.state.stage;
  assert.deepEqual([call.tiles, pair, layout.big], ["ada", true, { width: 1350, height: 600 }]);
});

test("a user who is alone reads why the stage is empty", () => {
  const call = new TestCall([]);
  call.update(toggleSelfView);
  const { props, children } = stage(call).children.find((child) => child?.props?.id === "empty-stage");
  assert.deepEqual([call.tiles, props.hidden, children], ["", false, [`${t("alone")} ${t("selfViewHidden")}`]]);
});

test("the user's shared screen stays, and their pin is removed", () => {
  const call = new TestCall();
  call.update(togglePin, "me");
  call.update(toggleSelfView);
  assert.deepEqual([call.tiles, call.state.stage.pins.chosen], ["ada bob", []]);
  call.change("me", { screen: true });
  assert.equal(call.tiles, "me/screen-me ada bob");
});

test("the indicator shows only while the tile is hidden and the camera is on", () => {
  const call = new TestCall();
  assert.equal(indicator(call), "");
  call.update(toggleSelfView);
  assert.deepEqual([indicator(call), call.notices], [t("cameraStillOn"), [t("selfViewHiddenCameraOn")]]);
  setCamera(call, false);
  assert.deepEqual([indicator(call), call.notices], ["", []]);
  setCamera(call, true);
  call.change("me", { permission: { canPublish: false }, attributes: { "maille.webinar": "audience" } });
  assert.equal(indicator(call), "");
});

test("screen readers are warned when the user enters with a hidden tile, and when the camera starts", () => {
  const call = new TestCall(["ada"], { enter: false });
  call.update(prefer, { selfViewHidden: true });
  call.enter();
  assert.deepEqual(announced(call), [t("cameraStillOn")]);
  setCamera(call, false);
  assert.deepEqual(announced(call), []);
  setCamera(call, true);
  assert.deepEqual(announced(call), [t("cameraStillOn")]);
});

test("the choice applies to later meetings", (context) => {
  const stored = new Map(), before = loadPreferences("council");
  const value = { getItem: (key) => stored.get(key) ?? null, setItem: (key, text) => stored.set(key, text) };
  Object.defineProperty(globalThis, "localStorage", { value, configurable: true });
  context.after(() => delete globalThis.localStorage);
  savePreferences("council", { ...before, selfViewHidden: true }, before);
  assert.equal(new TestCall(["ada", "bob"], { meeting: "budget" }).tiles, "ada bob");
});
