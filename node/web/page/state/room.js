// @ts-check
// The transitions for what the client and the device controller report.
import { inAudience } from "../client/participant.js";
import { t } from "../i18n.js";
import { clearChat } from "./chat.js";
import { emit } from "./effects.js";
import { SMALL_MEETING_LIMIT, notify, welcome } from "./notices.js";
import { followSelf } from "./permissions.js";
import { isCompanion } from "./silence.js";
import { startSession } from "./subtitles.js";

/** @import { Participant } from "../client/participant.js" */
/** @import { CallState, Devices } from "./call.js" */

/** The arrivals and departures that one notice names. */
const NAME_LIMIT = 3;

/**
 * @param {CallState} state
 * @param {import("../client/session.js").Room} room
 */
export function roomChanged(state, room) {
  const before = state.room;
  state.room = room;
  if (before.self.sid && room.name !== before.name) enterAnotherRoom(state);
  if (room.self.sid !== before.self.sid) startSession(state, room.name !== before.name);
  followSelf(state, before.self);
}

/**
 * The microphone and the camera stay as they are.
 * @param {CallState} state
 */
function enterAnotherRoom(state) {
  clearChat(state);
  state.arriving = true;
  if (state.devices.inputs.screen.wanted) toggleInput(state, "screen");
}

/**
 * @param {CallState} state
 * @param {Participant[]} joined
 * @param {Participant[]} left
 */
export function announceArrivals(state, joined, left) {
  if (state.room.count > SMALL_MEETING_LIMIT || inAudience(state.room.self)) return;
  const sentences = [
    ...joined.map(({ name }) => t("cameIn", { name })), ...left.map(({ name }) => t("wentOut", { name })),
  ];
  notify(state, sentences.slice(0, NAME_LIMIT).join(". "));
}

/**
 * @param {CallState} state
 * @param {Devices} devices
 */
export function devicesChanged(state, devices) {
  const wasConnected = state.devices.connection.phase === "connected";
  state.devices = devices;
  if (devices.connection.phase === "connected" && !wasConnected) (state.entered ? reconnected : enter)(state);
  if (devices.inputs.microphone.wanted && state.problems.audioElsewhere) emit(state, { type: "takeAudio" });
}

/** @param {CallState} state */
function enter(state) {
  const { room, meeting, preferences } = state;
  Object.assign(state, { entered: true, arriving: false });
  if (preferences.lowBandwidth) notify(state, t("lowBandwidthOn"), { important: true });
  if (state.devices.unprocessed && !isCompanion(state)) notify(state, t("unprocessedOn"), { important: true });
  const alone = room.count === 1 ? t(meeting.invitation ? "aloneInvite" : "alone") : "";
  welcome(state, `${t("connected")} ${alone}`.trim());
  emit(state, { type: "focus", ids: ["meeting-name"] });
  if (!isCompanion(state)) emit(state, { type: "takeAudio" });
}

/** @param {CallState} state */
function reconnected(state) {
  if (!state.arriving) notify(state, t("back"));
  state.arriving = false;
}

/**
 * @param {CallState} state
 * @param {import("./model/model.js").InputName} input
 */
export function toggleInput(state, input) {
  emit(state, { type: "device", event: { type: "want", input, on: !state.devices.inputs[input].wanted } });
}

/**
 * @param {CallState} state
 * @param {Partial<import("./call.js").Window>} changes
 */
export function windowChanged(state, changes) {
  Object.assign(state.window, changes);
}
