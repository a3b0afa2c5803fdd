// @ts-check
// The way into one meeting: what a visitor is told beforehand, the request to join, and the wait for admission.
import { t } from "../../../web/page/i18n.js";
import { isDue } from "../../../web/page/state/effects.js";
import { privacyNotices } from "../../../web/page/state/extension.js";
import { JOIN_TIMEOUT, postJoin, withdraw } from "../client/admission.js";
import { POLL_INTERVAL, POLL_TIMEOUT, isTransient } from "../client/api.js";
import { ServiceLoop } from "./loop/loop.js";
import { poll } from "./loop/polling.js";
import { initialBase, runTask } from "./loop/tasks.js";

/** @import { Answer, Visit, Visitor } from "../client/admission.js" */
/** @import { Meeting } from "../client/api.js" */

/**
 * @typedef {object} Entrance
 * @property {boolean} shown the user can see the lobby. The call shows its own notices.
 * @property {string} notice says that the meeting is recorded, transcribed or has an attendance list
 * @property {boolean} needsApproval as far as the page knows before it asks
 * @property {Visitor} visitor
 * @property {number} attempt counts the requests to join, so that the answer to a cancelled one is recognised
 * @property {boolean} asking
 * @property {number} sendAt when to ask next, or Infinity while a request runs
 * @property {number} sentAt
 * @property {string} waitingFor why the server makes the user wait, or ""
 * @property {boolean} listed the user has had an entry in the hosts' list during this attempt
 * @property {Outcome | null} outcome of the last attempt, once it has ended
 *
 * @typedef {{token?: string, error?: unknown, waited: boolean}} Outcome has neither if the user gave up
 * @typedef {import("./loop/tasks.js").Base<Visit> & Entrance} State
 */

/** The reasons for which the user has an entry in the hosts' list. */
const LISTED = ["held", "approval", "no_host"];

/** @param {Meeting} meeting */
const needsApproval = ({ admitted, role, access, colleague }) =>
  !admitted && role !== "host" && (access === "waiting_room" || (access === "colleagues" && !colleague));

/** @param {Answer} answer */
function waitingReason({ reason, no_host: noHost, held }) {
  if (held) return "held";
  return reason === "approval" && noHost ? "no_host" : reason;
}

/**
 * @param {State} state
 * @param {Record<"recording" | "streaming" | "subtitles" | "transcript" | "minutes" | "attendance", boolean>} notices
 *   the response of the route /notices
 */
function describeNotices(state, notices) {
  const { recording, transcribing } = privacyNotices({ recording: notices.recording, streamed: notices.streaming },
    { ...notices, state: notices.subtitles ? "running" : "stopped" });
  state.notice = [recording, transcribing, notices.attendance && t("attendanceNotice")].filter(Boolean).join(" ");
}

/** @param {State} state */
function readNotices(state) {
  poll(state, "notices", {
    key: state.shown ? "notices" : "",
    read: ({ client }) => client.request("GET", "/notices", { timeout: POLL_TIMEOUT }),
    received: describeNotices,
  });
}

/**
 * @param {State} state
 * @param {boolean} shown
 */
export function showEntrance(state, shown) {
  state.shown = shown;
}

/**
 * Asks for an access token until the attempt has an outcome.
 * @param {State} state
 * @param {Visitor} visitor
 */
export function askToJoin(state, visitor) {
  state.attempt++;
  Object.assign(state, { visitor, asking: true, sendAt: state.now, waitingFor: "", listed: false, outcome: null });
}

/**
 * @param {State} state
 * @param {Omit<Outcome, "waited">} outcome
 */
function finish(state, outcome) {
  Object.assign(state, { asking: false, waitingFor: "", outcome: { ...outcome, waited: state.waitingFor !== "" } });
}

/** @param {State} state */
export function giveUp(state) {
  if (!state.asking) return;
  if (state.waitingFor) runTask(state, withdraw);
  finish(state, {});
}

/**
 * @param {State} state
 * @param {string} reason
 */
function keepWaiting(state, reason) {
  state.listed ||= LISTED.includes(reason);
  Object.assign(state, { waitingFor: reason, sendAt: state.now + POLL_INTERVAL });
}

/**
 * @param {State} state
 * @param {number} attempt
 * @param {Answer} answer
 */
function answered(state, attempt, answer) {
  state.needsApproval = !answer.token && (state.needsApproval || LISTED.includes(waitingReason(answer)));
  if (!state.asking && !answer.token) runTask(state, withdraw); // the request has knocked after the user gave up
  if (!state.asking || attempt !== state.attempt) return;
  if (answer.token) finish(state, { token: answer.token });
  else keepWaiting(state, waitingReason(answer));
}

/**
 * @param {State} state
 * @param {number} attempt
 * @param {unknown} error
 */
function failed(state, attempt, error) {
  if (!state.asking || attempt !== state.attempt) return;
  if (state.waitingFor && isTransient(error)) keepWaiting(state, "offline");
  else finish(state, { error });
}

/** @param {State} state */
function ask(state) {
  const { asking, attempt, visitor, listed, waitingFor } = state;
  if (!asking) return;
  if (isDue(state, state.sendAt)) {
    const fields = listed ? { ...visitor, waiting: true } : visitor, timeout = waitingFor ? POLL_TIMEOUT : JOIN_TIMEOUT;
    Object.assign(state, { sendAt: Infinity, sentAt: state.now });
    runTask(state, (visit) => postJoin(visit, fields, timeout),
      (later, answer) => answered(later, attempt, answer), (later, err) => failed(later, attempt, err));
  }
  // The client tries several nodes before a request fails.
  if (waitingFor && state.sendAt === Infinity && isDue(state, state.sentAt + JOIN_TIMEOUT)) state.waitingFor = "offline";
}

/**
 * @param {State} state
 * @param {string} name replaces the one from the lobby whenever this call asks for a new token
 */
export function renameVisitor({ visitor }, name) {
  visitor.name = name;
}

/**
 * @param {Visit} visit
 * @param {AbortSignal} signal
 * @returns {ServiceLoop<State>}
 */
export function startEntrance({ client, meeting }, signal) {
  /** @type {State} */
  const initial = {
    ...initialBase(), shown: false, notice: meeting.attendance ? t("attendanceNotice") : "",
    needsApproval: needsApproval(meeting), visitor: { name: "", tab: "", language: "" }, attempt: 0, asking: false,
    sendAt: Infinity, sentAt: 0, waitingFor: "", listed: false, outcome: null,
  };
  return new ServiceLoop(initial, { io: { client, meeting }, signal, reconcilers: [ask, readNotices] });
}
