// @ts-check
// What another page may read of a call's state, and the transitions that it may ask for.
import { addAnnouncement } from "./chat.js";
import { isCompanion } from "./silence.js";

export { isUnsent, markSplit } from "./chat.js";
export { UNNAMED, limitCompanion } from "./companion.js";
export { confirmDecision, decideOnKeys } from "./keydecisions.js";
export { capital } from "./names.js";
export { SMALL_MEETING_LIMIT, cue, notify, ring } from "./notices.js";
export { closePanel, openPanel } from "./panels.js";
export { privacyNotices } from "./privacy.js";
export { hasRoomMicrophone } from "./roommicrophone.js";
export { languageMenu } from "./spokenlanguage.js";
export { pendingInChat } from "./unsent.js";
export { addAnnouncement, isCompanion };

/**
 * @typedef {import("./call.js").CallState} CallState
 * @typedef {import("./callstore.js").CallStore} CallStore
 * @typedef {import("./chat.js").Message} Message
 * @typedef {import("./model/model.js").Failure} Failure
 * @typedef {import("./transcript.js").Status} Status
 */

/** @typedef {ReturnType<typeof partsOf>} CallView */

/** @param {Readonly<CallState>} state */
const partsOf = (state) => ({
  room: state.room, meeting: state.meeting, panel: state.panel, messages: state.chat.messages,
  deleted: state.chat.deleted, transcription: state.subtitles.status, companion: isCompanion(state),
});

/**
 * @param {Readonly<CallState>} state
 * @param {CallView} [before] is returned if nothing in it has changed
 * @returns {CallView}
 */
export function viewOfCall(state, before) {
  const view = partsOf(state), previous = Object.values(before ?? {});
  return before && Object.values(view).every((part, i) => part === previous[i]) ? before : view;
}

/**
 * @param {CallState} state
 * @param {string} title
 */
export function retitle({ meeting }, title) {
  meeting.title = title;
}

/**
 * @param {CallState} state
 * @param {boolean} streamed
 */
export function markStreamed({ meeting }, streamed) {
  meeting.streamed = streamed;
}

/**
 * Like addAnnouncement, for one that the user has seen in another room, and that is therefore not unread.
 * @param {CallState} state
 * @param {Parameters<typeof addAnnouncement>[1]} announcement
 */
export function addSeenAnnouncement(state, announcement) {
  const { unread } = state.chat;
  addAnnouncement(state, announcement);
  state.chat.unread = unread;
}
