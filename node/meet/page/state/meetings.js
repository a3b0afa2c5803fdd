// @ts-check
// The home screen: lists and creates the user's meetings.
import { valuesOf } from "../../../web/page/state/drafts.js";
import { ApiError, codeOf, request } from "../client/api.js";
import { meetingIn } from "../client/links.js";
import { ServiceLoop, draftScope } from "./loop/loop.js";
import { poll } from "./loop/polling.js";
import { fail, initialBase, runTask, saveDraft } from "./loop/tasks.js";
import { fieldsOfSchedule, scheduleOfFields } from "./schedule.js";
import { ownZone } from "./zones.js";

/** @import { Form } from "../../../web/page/state/drafts.js" */
/** @import { Meeting, Session } from "../client/api.js" */
/** @import { Context } from "./context.js" */
/** @import { Base } from "./loop/tasks.js" */

/**
 * @typedef {Pick<Context, "navigate" | "enter"> & {request: typeof request}} IO
 * @typedef {{name: "upcoming" | "undated" | "past", meetings: Meeting[]}} Section
 * @typedef {Base<IO> & {
 *   sections: Section[], listing: "none" | "due" | "loading" | "shown" | "signed_out", zone: string,
 * }} State a visitor without an account has no list
 * @typedef {ServiceLoop<State>} Home
 */

const MEETINGS = "/m/api/meetings";

/** In ms. A screen that stays open must move on to each series' next occurrence. */
const LIST_INTERVAL = 60_000;

/**
 * @param {Meeting[]} meetings newest first
 * @returns {Section[]} those that are not empty
 */
export function sectionsOf(meetings) {
  /** @type {(meeting: Meeting) => number} */
  const startOf = ({ next }) => Date.parse(next?.start ?? "");
  /** @type {(meeting: Meeting) => string} */
  const lastDayOf = ({ schedule }) => (schedule?.repeat && schedule.until) || (schedule?.start ?? "");
  /** @type {(meeting: Meeting) => boolean} */
  const isPast = ({ schedule, next }) => Boolean(schedule) && next === null;
  const /** @type {Section[]} */ sections = [
    { name: "upcoming", meetings: meetings.filter(({ next }) => next).sort((a, b) => startOf(a) - startOf(b)) },
    { name: "undated", meetings: meetings.filter((meeting) => !meeting.next && !isPast(meeting)) },
    { name: "past", meetings: meetings.filter(isPast).sort((a, b) => lastDayOf(b).localeCompare(lastDayOf(a))) },
  ];
  return sections.filter((section) => section.meetings.length);
}

/**
 * Starts to read the list. The action ends with the first response, or fails with it.
 * @param {State} state
 */
export function load(state) {
  if (state.listing === "due") state.listing = "loading";
}

/** @param {State} state */
function follow(state) {
  poll(state, "meetings", {
    key: ["loading", "shown"].includes(state.listing) ? MEETINGS : "",
    interval: LIST_INTERVAL,
    async read(io) {
      const /** @type {{meetings: Meeting[]}} */ { meetings } = await io.request("GET", MEETINGS);
      if (meetings.some(({ path }) => !meetingIn(path))) throw new ApiError("link_replaced");
      return meetings;
    },
    received: (later, meetings) => Object.assign(later, { sections: sectionsOf(meetings), listing: "shown" }),
    failed(later, err) {
      if (later.listing === "loading") throw err;
      noteSignOut(later, err);
    },
  });
}

/**
 * @param {State} state
 * @param {unknown} err
 */
function noteSignOut(state, err) {
  if (codeOf(err) === "sign_in_required") state.listing = "signed_out";
}

/**
 * Creates a meeting that needs no decisions, and enters it.
 * @param {State} state
 * @param {Session} session
 */
export function meetNow(state, { provider }) {
  const body = { title: "", access: provider ? "colleagues" : "waiting_room" };
  runTask(state, (io) => io.request("POST", MEETINGS, body), (later, { path }) => runTask(later, (io) => io.enter(path)));
}

/**
 * @param {Readonly<State>} state
 * @returns {Form}
 */
export const newMeetingForm = ({ zone }) => ({
  key: "new meeting",
  stored: { title: "", access: "waiting_room", webinar: false, encrypted: false, ...fieldsOfSchedule(undefined, zone) },
});

/**
 * Creates the meeting of the form, and opens its settings.
 * @param {State} state
 */
export function createMeeting(state) {
  const values = valuesOf(state, newMeetingForm(state)), { title, access, webinar, encrypted } = values;
  const schedule = scheduleOfFields(values);
  saveDraft(state, newMeetingForm, async (io) => {
    const /** @type {Meeting} */ meeting = await io.request("POST", MEETINGS, { title, access, webinar, encrypted, schedule });
    // A v1.4.0 node takes a date only for a meeting that exists.
    if (schedule.start && !meeting.schedule) await io.request("PATCH", `${MEETINGS}/${meeting.id}`, { schedule });
    return meeting;
  }, (later, { path }) => runTask(later, (io) => io.navigate(`${path}#settings`)), (later, err) => {
    noteSignOut(later, err);
    fail(later, err);
  });
}

/**
 * @param {Context} context
 * @param {IO["request"]} [send]
 * @returns {Home}
 */
export function startHome(context, send = request) {
  const { session: { user, may_create: mayCreate }, navigate, enter, signal } = context;
  const /** @type {State} */ initial =
    { ...initialBase(), sections: [], listing: user || mayCreate ? "due" : "none", zone: ownZone() };
  return new ServiceLoop(initial,
    { io: { navigate, enter, request: send }, signal, reconcilers: [follow], drafts: draftScope(context, "home") });
}
