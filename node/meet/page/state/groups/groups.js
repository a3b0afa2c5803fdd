// @ts-check
// Breakout groups during a call. The server moves the participants, so the page only shows the groups and sends
// requests. This file has the state and its loop.
import { tabMemory } from "../../../../web/page/browser/storage.js";
import { t } from "../../../../web/page/i18n.js";
import { audienceChanged, discardDraft } from "../../../../web/page/state/drafts.js";
import { closePanel, cue, notify } from "../../../../web/page/state/extension.js";
import { announcedInCall, initialInCall, loopInCall, pollInCall, updateCall } from "../loop/incall.js";
import { draftScope } from "../loop/loop.js";
import { moderates } from "../role.js";
import { NO_COUNTDOWN, resetCountdown, tickCountdown } from "./countdown.js";
import { keepChats, loadDebrief, messageReceived, resumeDebrief } from "./debrief.js";
import { reportUnsentMessage } from "./message.js";
import { GROUPS_PANEL, callingRooms, groupsAreOpen, latecomersOf } from "./overview.js";
import { followPlanner } from "./planner.js";
import { timerForm } from "./requests.js";
import { pruneSelection } from "./selection.js";

/** @import { CallIO, InCall } from "../loop/incall.js" */
/** @import { Overview } from "./overview.js" */

/**
 * @typedef {CallIO & {memory: Pick<typeof tabMemory, "get" | "set">}} IO
 *
 * @typedef {object} GroupsPart
 * @property {Overview} overview
 * @property {Record<string, string>} names of each group so far, by its ID
 * @property {import("./countdown.js").Countdown} countdown
 * @property {import("./planner.js").Planner | undefined} planner from when a host first looks at it until groups open
 * @property {string[]} selection the IDs of the participants whom the host is about to move
 * @property {{text: string, nonce: string} | undefined} unconfirmed a message that may have reached some of the groups
 * @property {import("./debrief.js").Debrief} debrief
 *
 * @typedef {InCall<IO> & GroupsPart} State
 */

/**
 * @param {State} state
 * @param {Overview} overview
 */
function received(state, overview) {
  const wasOpen = groupsAreOpen(state), calling = callingRooms(state), waiting = latecomersOf(state);
  state.overview = overview;
  for (const { id, name } of overview.groups) state.names[id] = name;
  resetCountdown(state, overview.left_ms);
  if (audienceChanged(state, timerForm(state))) discardDraft(state, timerForm(state));
  if (wasOpen && !groupsAreOpen(state)) {
    updateCall(state, notify, t("groupsOver"), { important: true });
    reportUnsentMessage(state);
  }
  const newCall = callingRooms(state).some(({ id }) => !calling.some((group) => group.id === id));
  if (newCall || latecomersOf(state).some((name) => !waiting.includes(name))) updateCall(state, cue, "knock");
}

/** @param {State} state */
function readGroups(state) {
  const shown = state.call.panel === GROUPS_PANEL;
  const route = moderates(state) && shown ? "/groups?people" : "/groups";
  pollInCall(state, "groups", { route, watching: moderates(state) && (shown || groupsAreOpen(state)), received });
}

/** @param {State} state */
function closeEmptyPanel(state) {
  if (state.call.panel === GROUPS_PANEL && !moderates(state) && !groupsAreOpen(state)) updateCall(state, closePanel);
}

/**
 * @param {State} state
 * @param {{id?: string, from?: string, text?: string}} announcement of the server: a host's message, or a change
 */
export function groupsAnnounced(state, { id = "", from = "", text }) {
  if (text) messageReceived(state, { id, from, text });
  else announcedInCall(state, "groups");
}

/**
 * @param {Pick<import("../context.js").MeetingContext, "client" | "session">} context
 * @param {CallIO["call"]} call
 */
export function startGroups(context, call) {
  /** @type {State} */
  const initial = {
    ...initialInCall(call), overview: { groups: [], own: "", may_choose: false, left_ms: 0 }, names: {},
    countdown: NO_COUNTDOWN, planner: undefined, selection: [], unconfirmed: undefined,
    debrief: loadDebrief(tabMemory, call.state.room.self.identity),
  };
  const loop = loopInCall(initial, {
    io: { client: context.client, call, memory: tabMemory }, drafts: draftScope(context, "groups"),
    reconcilers: [readGroups, closeEmptyPanel, tickCountdown, followPlanner, pruneSelection, keepChats],
  });
  loop.update(resumeDebrief);
  return loop;
}
