// @ts-check
// The state of hosts and co-hosts in a call, and its loop. Their actions are in hostcontrols.js, lock.js, offers.js,
// outputs.js, waitingroom.js and leaving.js.
import { t } from "../../../web/page/i18n.js";
import { cue, notify, retitle } from "../../../web/page/state/extension.js";
import { titleOf } from "./format.js";
import { INITIAL_CONTROLS, followControls, takeReport } from "./hostcontrols.js";
import { STATUS } from "./hoststatus.js";
import { adoptLock, noteReportedLock } from "./lock.js";
import { initialInCall, loopInCall, pollInCall, updateCall } from "./loop/incall.js";
import { reportOutputs } from "./outputs.js";
import { moderates } from "./role.js";
import { hasNewKnock } from "./waitingroom.js";

/** @import { Status } from "./hoststatus.js" */
/** @import { CallIO, InCall } from "./loop/incall.js" */

/**
 * @typedef {object} ModerationPart
 * @property {Status} status
 * @property {boolean} known the server has sent the status
 * @property {import("./hostcontrols.js").Controls} controls
 * @property {boolean} lockReported the server has reported a lock that the keys may lack, as after a reload
 * @property {boolean} groupsOpen
 * @property {string} interruption the ID of the interrupted recording that the user is told of, or ""
 * @property {string} knownFailure the ID of a failed stream that needs no mention, or ""
 * @property {import("../client/api.js").Session["speech"]} speech
 *
 * @typedef {InCall & ModerationPart} State
 */

/**
 * @param {State} state
 * @param {Status} status
 */
function received(state, status) {
  const before = { ...state }, title = titleOf(status.meeting);
  Object.assign(state, { status, known: true });
  noteReportedLock(state, before.status.locked);
  takeReport(state);
  if (hasNewKnock(status.waiting, before.status.waiting)) updateCall(state, cue, "knock");
  reportOutputs(state, before);
  if (title !== state.call.meeting.title) updateCall(state, retitle, title);
}

/** @param {State} state */
const readStatus = (state) => pollInCall(state, STATUS, { route: moderates(state) ? "/state" : "", watching: true, received });

/**
 * @param {State} state
 * @param {Readonly<State>} before
 */
function followRole(state, before) {
  const { role } = state.call.room.self;
  if (role === before.call.room.self.role) return;
  updateCall(state, notify, t(role ? "youAreCohost" : "youAreNotCohost"));
  if (!role) state.status.waiting = [];
}

/**
 * @param {State} state
 * @param {boolean} open
 */
export function setGroupsOpen(state, open) {
  state.groupsOpen = open;
}

/**
 * The loop has no scope for its drafts, so that a stream key stays in memory and ends with the call.
 * @param {Pick<import("./context.js").MeetingContext, "client" | "meeting" | "session">} context
 * @param {CallIO["call"]} call
 */
export function startModeration({ client, meeting, session: { speech } }, call) {
  /** @type {State} */
  const initial = {
    ...initialInCall(call), status: { meeting, locked: false, screen_share: true, waiting: [] }, known: false,
    controls: INITIAL_CONTROLS, lockReported: false, groupsOpen: false, interruption: "", knownFailure: "", speech,
  };
  return loopInCall(initial, { io: { client, call }, reconcilers: [followRole, readStatus, adoptLock, followControls] });
}
