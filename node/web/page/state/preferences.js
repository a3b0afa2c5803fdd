// @ts-check
// The user's choices that outlast a call. To add one, add it to DEFAULTS and KEYS, and assign it in a transition.
import { memory, tabMemory } from "../browser/storage.js";

const DEFAULTS = {
  /** Short tones for a message, a hand or a knock. */
  sounds: true,
  /** A hint for a user who speaks while muted. */
  mutedHint: true,
  /** Shortcuts without a modifier. */
  singleKeys: false,
  /** "grid" or "speaker" */
  view: "grid",
  /** No cameras are received. */
  lowBandwidth: false,
  /** The user's own camera has no tile. It is still published. */
  selfViewHidden: false,
  /** A Recipient of composer.js, in JSON. */
  chatRecipient: JSON.stringify("everyone"),
  subtitlesSize: "medium",
  /** ISO 639-1, or "" to have it detected. */
  spokenLanguage: "",
  /** Several people share the microphone. */
  roomMicrophone: false,
  /** "on" or "off" overrides roomMicrophone in this meeting and this tab. A host can set it too. */
  roomMicrophoneHere: "",
  /** "I am in the meeting room", as the value of its attribute, or "". */
  companion: "",
  /** The name of a room outside which that mode is suspended, or "". */
  companionOnlyIn: "",
  speakerMuted: false,
};

/** @typedef {typeof DEFAULTS} Preferences */

/**
 * Where each is stored. The keys must not change. "{meeting}" stands for the meeting's ID.
 * @type {Record<keyof Preferences, [typeof memory, string]>}
 */
const KEYS = {
  sounds: [memory, "sounds"],
  mutedHint: [memory, "muted-hint"],
  singleKeys: [memory, "shortcuts"],
  view: [memory, "view"],
  lowBandwidth: [tabMemory, "low-bandwidth"],
  selfViewHidden: [memory, "self-view-hidden"],
  chatRecipient: [tabMemory, "chat-recipient.{meeting}"],
  subtitlesSize: [memory, "subtitles-size"],
  spokenLanguage: [memory, "spoken-language"],
  roomMicrophone: [memory, "room-microphone"],
  roomMicrophoneHere: [tabMemory, "room-microphone.{meeting}"],
  companion: [tabMemory, "companion.{meeting}"],
  companionOnlyIn: [tabMemory, "companion-only-in.{meeting}"],
  speakerMuted: [tabMemory, "speaker-muted.{meeting}"],
};

const NAMES = /** @type {(keyof Preferences)[]} */ (Object.keys(DEFAULTS));

/**
 * @param {keyof Preferences} name
 * @param {string} meeting
 */
const keyOf = (name, meeting) => KEYS[name][1].replace("{meeting}", () => meeting);

/**
 * @param {string} meeting its ID
 * @returns {Preferences}
 */
export function loadPreferences(meeting) {
  const stored = NAMES.flatMap((name) => {
    const text = KEYS[name][0].get(keyOf(name, meeting));
    return text === null ? [] : [[name, typeof DEFAULTS[name] === "boolean" ? text === "on" : text]];
  });
  return { ...DEFAULTS, ...Object.fromEntries(stored) };
}

/**
 * Stores only what has changed, because another tab may have changed the rest.
 * @param {string} meeting its ID
 * @param {Preferences} preferences
 * @param {Preferences} before
 */
export function savePreferences(meeting, preferences, before) {
  for (const name of NAMES.filter((name) => preferences[name] !== before[name])) {
    const value = preferences[name];
    KEYS[name][0].set(keyOf(name, meeting), typeof value === "string" ? value : value ? "on" : "off");
  }
}

/**
 * Changes preferences outside a call.
 * @param {string} meeting its ID
 * @param {Partial<Preferences>} changes
 */
export function storePreferences(meeting, changes) {
  const before = loadPreferences(meeting);
  savePreferences(meeting, { ...before, ...changes }, before);
}

/**
 * The transition for a choice that has no other consequence.
 * @param {import("./call.js").CallState} state
 * @param {Partial<Preferences>} changes
 */
export function prefer(state, changes) {
  Object.assign(state.preferences, changes);
}
