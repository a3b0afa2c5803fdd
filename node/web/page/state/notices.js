// @ts-check
// What the call says in passing: notices that take turns in the header, and announcements for screen readers.
import { t } from "../i18n.js";
import { emit, isDue } from "./effects.js";
import { isSilent } from "./silence.js";

/** @import { CallState, Cue } from "./call.js" */

/**
 * @typedef {object} Notice
 * @property {number} id increases with time
 * @property {string} text
 * @property {string} topic withdraw removes the notices of a topic
 * @property {boolean} important a later notice waits for it, instead of replacing it
 * @property {number} at when it was added
 *
 * @typedef {object} Notices
 * @property {Notice[]} queue the first is shown; screen readers get each immediately
 * @property {number} shownAt when the first of the queue became the first
 * @property {Notice[]} spoken only for screen readers, because a button already shows them
 * @property {Notice[]} announcements for screen readers, which they interrupt
 * @property {Notice[]} politeAnnouncements for screen readers, which finish their sentence first
 * @property {string[]} early from before the user entered
 * @property {number} lastID
 */

/** In ms: how long a notice is shown, and how long if others wait for their turn. */
const PASSING_TIME = 7000, HURRIED_TIME = 3500;
/** More would be outdated before their turn. */
const QUEUE_LIMIT = 6;
/** Kept in a live region, so that a quick second announcement does not replace the first. */
const ANNOUNCEMENT_LIMIT = 3;
/** In participants. In a larger meeting, arrivals and tones would drown everything else. */
export const SMALL_MEETING_LIMIT = 20;
const SPOKEN_ONLY = /^(microphone|camera)(On|Off)$/;

/** @returns {Notices} */
export const initialNotices = () =>
  ({ queue: [], shownAt: 0, spoken: [], announcements: [], politeAnnouncements: [], early: [], lastID: 0 });

/**
 * @param {CallState} state
 * @param {string} text
 * @param {{topic?: string, important?: boolean}} [options]
 * @returns {Notice}
 */
function create(state, text, { topic = "", important = false } = {}) {
  state.notices.lastID += 1;
  return { id: state.notices.lastID, text, topic, important, at: state.now };
}

/**
 * @param {CallState} state
 * @param {Notice[]} queue
 */
function setQueue({ notices, now }, queue) {
  if (queue[0] !== notices.queue[0]) notices.shownAt = now;
  notices.queue = queue;
}

/**
 * Shows a text for a short time. Before the user has entered, it waits for the welcome.
 * @param {CallState} state
 * @param {string} text
 * @param {{topic?: string, important?: boolean}} [options] it outdates the previous notice of its topic
 */
export function notify(state, text, options = {}) {
  const { notices } = state;
  if (options.topic) withdraw(state, options.topic);
  if (!text) return;
  if (state.entered) {
    const kept = notices.queue.filter((notice) => notice.important && notice.text !== text);
    setQueue(state, [...kept, create(state, text, options)].slice(-QUEUE_LIMIT));
  } else {
    notices.early = [...notices.early, text].slice(-QUEUE_LIMIT);
  }
}

/**
 * Makes screen readers say a text.
 * @param {CallState} state
 * @param {string} text
 * @param {{topic?: string, polite?: boolean}} [options]
 */
export function announce(state, text, { topic, polite = false } = {}) {
  const list = polite ? "politeAnnouncements" : "announcements";
  state.notices[list] = [...state.notices[list], create(state, text, { topic })].slice(-ANNOUNCEMENT_LIMIT);
}

/**
 * Removes the notices and polite announcements that are no longer true.
 * @param {CallState} state
 * @param {string} topic
 */
export function withdraw(state, topic) {
  const { notices } = state, stays = (/** @type {Notice} */ notice) => notice.topic !== topic;
  setQueue(state, notices.queue.filter(stays));
  notices.politeAnnouncements = notices.politeAnnouncements.filter(stays);
}

/**
 * Shows the first notice of a connection, followed by those from before the user entered.
 * @param {CallState} state
 * @param {string} greeting
 */
export function welcome(state, greeting) {
  const [first = "", ...others] = state.notices.early;
  state.notices.early = [];
  notify(state, `${greeting} ${first}`.trim(), { important: others.length > 0 });
  for (const text of others) notify(state, text, { important: true });
}

/**
 * Shows a notice of the device model.
 * @param {CallState} state
 * @param {string} key of a text
 * @param {string} [label] of a device
 */
export function reportDevice(state, key, label) {
  const { notices, entered } = state;
  if (label) notify(state, t(key, { label }), { topic: key, important: true });
  else if (!SPOKEN_ONLY.test(key)) notify(state, t(key), { important: key.endsWith("AudioWithheld") });
  else if (entered) notices.spoken = [...notices.spoken, create(state, t(key))]; // the join may still mute the user
}

/**
 * Plays a tone. In a large meeting, only hosts get one.
 * @param {CallState} state
 * @param {Cue} name
 */
export function cue(state, name) {
  const { room, preferences } = state;
  if (isSilent(state)) return;
  if (preferences.sounds && (room.self.role || room.count <= SMALL_MEETING_LIMIT)) emit(state, { type: "cue", name });
}

/**
 * Plays the louder tone of an alert, even if the user has turned off the cues.
 * @param {CallState} state
 */
export function ring(state) {
  if (!isSilent(state)) emit(state, { type: "chime" });
}

/** @param {CallState} state */
export function reconcileNotices(state) {
  const { notices } = state;
  while (notices.queue.length) {
    const over = isDue(state, notices.shownAt + (notices.queue.length > 1 ? HURRIED_TIME : PASSING_TIME));
    if (!over) break;
    setQueue(state, notices.queue.slice(1));
  }
  notices.spoken = notices.spoken.filter(({ at }) => !isDue(state, at + PASSING_TIME));
}
