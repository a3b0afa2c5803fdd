// @ts-check
// "I am in the meeting room". Such a page, a companion, leaves the audio to another device in the room. The choice is a
// preference, which the devices, the subscriptions and the participant attribute follow.
import { maySetAttributes } from "../client/participant.js";
import { language, t } from "../i18n.js";
import { emit, isDue, justEntered, wakeAt } from "./effects.js";
import { notify } from "./notices.js";
import { isCompanion } from "./silence.js";

/** @import { Participant } from "../client/participant.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} Companion
 * @property {boolean} applied whether the devices and the subscriptions are those of a companion
 * @property {boolean} viaService the meeting service sets the attribute, whatever the token permits
 * @property {{sid: string, value: string, at: number, attempts: number} | null} sent the request that has had no effect
 *
 * @typedef {Pick<CallState["room"], "participants">} Roster
 */

/** The attribute of a companion who has not said whose device has the room's audio. */
export const UNNAMED = "true";
/** In ms. A request can be lost with the connection. */
const RESEND_INTERVAL = 5000;
/** For one session and one value. */
const ATTEMPT_LIMIT = 6;
const TOPIC = "companion";

/**
 * @param {import("./preferences.js").Preferences} preferences
 * @param {boolean} viaService
 * @returns {Companion}
 */
export const initialCompanion = ({ companion }, viaService) => ({ applied: companion !== "", viaService, sent: null });

/** @param {Participant} participant */
const canHaveRoomAudio = ({ companion, identity }) => !companion && identity !== UNNAMED;

/**
 * Returns the participant whose device has a companion's audio, unless they have left or are a companion themselves.
 * @param {Roster} room
 * @param {string} attribute of the companion
 */
export function roomDeviceOf({ participants }, attribute) {
  const participant = participants.get(attribute);
  return participant && canHaveRoomAudio(participant) ? participant : undefined;
}

/**
 * Returns the participants whom the user can name as the room's device, sorted by name.
 * @param {CallState["room"]} room
 */
export function roomDeviceChoices({ participants, self }) {
  const { compare } = new Intl.Collator(language, { numeric: true });
  return [...participants.values()].filter((participant) => participant !== self && canHaveRoomAudio(participant))
    .sort((a, b) => compare(a.name, b.name));
}

/**
 * Returns what the participant list says about who sits together.
 * @param {Roster} room
 * @returns {Map<string, string>} by identity, for the companions and the rooms' devices
 */
export function seatingMarks(room) {
  const marks = new Map(), counts = new Map();
  for (const { identity, companion } of [...room.participants.values()].filter(({ companion }) => companion)) {
    const device = roomDeviceOf(room, companion);
    marks.set(identity, device ? t("markCompanionOf", { name: device.shortName }) : t("markCompanion"));
    if (device) counts.set(device.identity, (counts.get(device.identity) ?? 0) + 1);
  }
  for (const [identity, n] of counts) marks.set(identity, t("markRoomDevice", { n }));
  return marks;
}

/**
 * Reports whether the others can be told that the user is a companion. The mode itself needs no permission.
 * @param {Readonly<CallState>} state
 */
export const mayMarkCompanion = ({ companion, room }) => companion.viaService || maySetAttributes(room.self);

/**
 * @param {CallState} state
 * @param {boolean} on
 */
export function chooseCompanion({ preferences }, on) {
  Object.assign(preferences, { companion: on ? preferences.companion || UNNAMED : "", companionOnlyIn: "" });
}

/**
 * @param {CallState} state
 * @param {string} identity or UNNAMED
 */
export function chooseRoomDevice({ preferences }, identity) {
  preferences.companion &&= identity;
}

/**
 * Suspends the mode in every room but one, until the user returns there.
 * @param {CallState} state
 * @param {string} room its name, or "" to keep the mode in all rooms
 */
export function limitCompanion({ preferences }, room) {
  preferences.companionOnlyIn = room;
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileCompanion(state, before) {
  const { preferences, room } = state, on = isCompanion(state);
  if (justEntered(state, before) && room.name === preferences.companionOnlyIn) preferences.companionOnlyIn = "";
  if (on !== state.companion.applied) apply(state, on);
  else if (on && !before.entered) notify(state, t("companionOn"), { topic: TOPIC, important: true });
  if (on && !justEntered(state, before)) announceLostDevice(state, before);
  sendAttribute(state, on ? preferences.companion : "");
}

/**
 * @param {CallState} state
 * @param {boolean} on
 */
function apply(state, on) {
  state.companion.applied = on;
  emit(state, { type: "device", event: { type: "companion", on } });
  emit(state, { type: "receiveAudio", on: !on });
  emit(state, { type: on ? "releaseAudio" : "takeAudio" });
  if (on && state.devices.inputs.camera.wanted) {
    emit(state, { type: "device", event: { type: "want", input: "camera", on: false } });
  }
  if (!on) state.preferences.speakerMuted = false; // the user has just asked for audio
  notify(state, t(on ? "companionOn" : "companionOff"), { topic: TOPIC, important: true });
}

/**
 * The choice stays, so that it holds again after the device's reload or outage.
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
function announceLostDevice(state, before) {
  const { companion } = state.preferences, device = roomDeviceOf(before.room, companion);
  if (!device || roomDeviceOf(state.room, companion)) return;
  notify(state, t("roomDeviceLost", { name: device.name }), { topic: TOPIC, important: true });
}

/**
 * @param {CallState} state
 * @param {string} choice the user's, or "" unless they are a companion
 */
function sendAttribute(state, choice) {
  const { companion, room, now } = state, { sid, companion: reported } = room.self;
  const value = !choice || roomDeviceOf(room, choice) ? choice : UNNAMED;
  if (reported === choice || reported === value || room.recovering || !mayMarkCompanion(state)) {
    companion.sent = null;
    return;
  }
  const last = companion.sent?.sid === sid && companion.sent.value === value ? companion.sent : null;
  const waiting = last && (last.attempts > ATTEMPT_LIMIT || !isDue(state, last.at + RESEND_INTERVAL));
  if (waiting) return;
  const attempts = (last?.attempts ?? 0) + 1;
  companion.sent = { sid, value, at: now, attempts };
  if (attempts > ATTEMPT_LIMIT) return notify(state, t("companionUnmarked"), { important: true });
  wakeAt(state, now + RESEND_INTERVAL);
  emit(state, { type: "markCompanion", value });
}
