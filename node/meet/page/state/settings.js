// @ts-check
// A meeting while a host changes its settings. All cards share one draft, and the screen follows the other hosts.
import { t } from "../../../web/page/i18n.js";
import {
  changesOf, discardDraft, dropStoredEdits, editFields, isChanged, valuesOf,
} from "../../../web/page/state/drafts.js";
import { ApiError, POLL_TIMEOUT, codeOf, isTransient } from "../client/api.js";
import { HOME } from "./context.js";
import { ServiceLoop, draftScope } from "./loop/loop.js";
import { poll } from "./loop/polling.js";
import { fail, initialBase, runTask, saveDraft } from "./loop/tasks.js";
import { exceptionOfField, fieldOfException, isDate, keepsException } from "./occurrences.js";
import { SCHEDULE_FIELDS, fieldsOfSchedule, formatOccurrence, scheduleOfFields } from "./schedule.js";
import { ownZone } from "./zones.js";

/** @import { Fields, Form } from "../../../web/page/state/drafts.js" */
/** @import { Host, Meeting, Occurrence } from "../client/api.js" */
/** @import { MeetingContext } from "./context.js" */
/** @import { Base } from "./loop/tasks.js" */

/**
 * @typedef {Pick<MeetingContext, "client" | "feedback" | "navigate" | "replaceURL">} IO
 *
 * @typedef {object} Activity what is happening in the meeting's call
 * @property {number} [participants]
 * @property {unknown[]} [waiting]
 * @property {boolean} [recording]
 * @property {{state: string}} [stream]
 *
 * @typedef {Base<IO> & {
 *   meeting: Meeting, occurrences: Occurrence[], listed: number, activity: Activity, zone: string, writes: number,
 *   refusal: string,
 * }} State listed is the number of occurrences to read, and writes that of the running changes. refusal is the error
 *   code with which the server refuses this host, or "".
 *
 * @typedef {ServiceLoop<State>} Settings
 */

/** The controls with which each meeting on a link starts: each switch's field, and the key of its label. */
export const PRESET_SWITCHES = /** @type {const} */ ([
  ["webinar", "webinar"], ["screen_share", "screenForAll"], ["chat_history", "chatHistory"],
  ["private_chat", "privateChat"],
]);

/** The fields that need no conversion for the server. */
const PLAIN_FIELDS = /** @type {const} */ (["title", "access", "attendance", "chat", ...PRESET_SWITCHES.map(([name]) => name)]);

/** How many occurrences the screen lists at first. */
const FIRST_OCCURRENCES = 4;

const SETTINGS = "settings";

/** @type {Form} the address of a new co-organiser */
export const ORGANISER_FORM = { key: "organiser", stored: { email: "" } };

/**
 * @param {Readonly<State>} state
 * @returns {Form}
 */
export function settingsForm({ meeting, occurrences, drafts, zone }) {
  const { schedule, exceptions = {} } = meeting;
  const dates = Object.keys({ ...exceptions, ...drafts[SETTINGS]?.edits }).filter(isDate)
    .concat(occurrences.map(({ date }) => date));
  const stored = Object.fromEntries([
    ...PLAIN_FIELDS.map((name) => [name, meeting[name]]),
    ...dates.map((date) => [date, fieldOfException(schedule, exceptions[date])]),
  ]);
  return { key: SETTINGS, stored: { ...stored, ...fieldsOfSchedule(schedule, zone) } };
}

/**
 * Returns the dates that the screen lists: the next ones, and every other that is edited or has an exception to come.
 * @param {Readonly<State>} state
 */
export function listedDates(state) {
  const today = new Date(state.serverTime).toISOString().slice(0, 10);
  return [...new Set([
    ...state.occurrences.map(({ date }) => date),
    ...Object.keys(state.meeting.exceptions ?? {}).filter((date) => date >= today),
    ...Object.keys(changesOf(state, settingsForm(state))).filter(isDate),
  ])].sort();
}

/**
 * Returns the dates whose move or cancellation a save would undo, because the series changes.
 * @param {Readonly<State>} state
 */
export function droppedDates(state) {
  const values = valuesOf(state, settingsForm(state));
  return Object.keys(values).filter((name) =>
    isDate(name) && exceptionOfField(values[name]) && !keepsException(state.meeting, values, name)).sort();
}

/** @param {State} state */
export function listMore(state) {
  state.listed *= 3;
}

/** @param {State} state */
export const removeDate = (state) => editFields(state, settingsForm(state), fieldsOfSchedule(undefined, state.zone));

/**
 * Returns a sentence for each of the user's entries that is not saved.
 * @param {Readonly<State>} state
 */
export const unsavedEntries = (state) => [
  ...isChanged(state, settingsForm(state)) ? [t("unfinishedSettings")] : [],
  ...isChanged(state, ORGANISER_FORM) ? [t("unfinishedOrganiser", valuesOf(state, ORGANISER_FORM))] : [],
];

/**
 * Like unsavedEntries, with everything that needs the current link.
 * @param {Readonly<State>} state
 */
export function pendingOnLink(state) {
  const { activity: { participants, waiting = [], recording, stream }, meeting: { next } } = state;
  return [
    participants ? t("unfinishedCall", { n: participants }) : "",
    waiting.length ? t("unfinishedWaiting", { n: waiting.length }) : "",
    recording ? t("unfinishedRecording") : "",
    stream && !["off", "failed"].includes(stream.state) ? t("unfinishedStream") : "",
    next ? t("unfinishedDate", { time: formatOccurrence(next) }) : "",
    ...unsavedEntries(state),
  ].filter(Boolean);
}

/**
 * @param {State} state
 * @param {Meeting} meeting a response, which omits the host link unless it is new
 */
function show(state, meeting) {
  state.meeting = { host_path: state.meeting.host_path, ...meeting };
  dropStoredEdits(state, settingsForm(state));
  if (!meeting.owns) discardDraft(state, ORGANISER_FORM); // only the owner has that form
}

/**
 * @param {State} state
 * @param {Activity & {meeting: Meeting, occurrences?: Occurrence[]}} status
 */
function received(state, { meeting, occurrences = [], ...activity }) {
  state.refusal = meeting.role === "host" ? "" : "forbidden";
  if (state.refusal) return;
  Object.assign(state, { occurrences, activity });
  show(state, meeting);
}

/**
 * It pauses during a change, whose own result would look like another host's, and reads again after it.
 * @param {State} state
 */
function follow(state) {
  const route = `/state?occurrences=${state.listed}`;
  poll(state, "meeting", {
    key: state.writes ? "" : route,
    read: ({ client }) => client.request("GET", route, { timeout: POLL_TIMEOUT }),
    received,
    failed(later, err) {
      if (!isTransient(err)) later.refusal = codeOf(err);
    },
  });
}

/**
 * Counts a change as running, and returns the last two arguments of its task.
 * @template Result
 * @param {State} state
 * @param {(state: State, result: Result) => void} done
 * @returns {[(state: State, result: Result) => void, (state: State, err: unknown) => void]}
 */
function writing(state, done) {
  state.writes++;
  return [(later, result) => {
    later.writes--;
    done(later, result);
  }, (later, err) => {
    later.writes--;
    fail(later, err);
  }];
}

/**
 * @param {State} state
 * @param {string} text
 */
const confirm = (state, text) => runTask(state, ({ feedback }) => feedback.confirm(text));

/**
 * It does not say that the changes are saved, because the draft may have others.
 * @param {State} state
 * @param {Meeting} meeting
 */
function hostsChanged(state, meeting) {
  show(state, meeting);
  confirm(state, t("organisersUpdated"));
}

/**
 * Returns the request that saves a draft without conflicts, so what the user has seen is what is stored.
 * @param {Readonly<State>} state
 * @returns {Fields}
 */
function requestOf(state) {
  const { meeting } = state, form = settingsForm(state), values = valuesOf(state, form), changes = changesOf(state, form);
  const plain = PLAIN_FIELDS.filter((name) => name in changes);
  const newSchedule = SCHEDULE_FIELDS.some((name) => name in changes);
  const dates = Object.keys(changes).filter((name) => isDate(name) && keepsException(meeting, values, name));
  /** @type {(fields: Fields) => Fields} */
  const pick = (fields) => Object.fromEntries(plain.map((name) => [name, fields[name]]));
  const seenSeries = { schedule: meeting.schedule ?? {}, exceptions: meeting.exceptions };
  return {
    ...pick(changes),
    ...newSchedule && { schedule: scheduleOfFields(values) },
    ...dates.length && { exceptions: Object.fromEntries(dates.map((date) => [date, exceptionOfField(changes[date])])) },
    seen: { ...pick(meeting), ...(newSchedule || dates.length) && seenSeries },
  };
}

/**
 * Saves everything that the screen holds, including the address of a new co-organiser.
 * @param {State} state
 */
export function save(state) {
  if (!unsavedEntries(state).length) return confirm(state, t("nothingToSave"));
  if (!isChanged(state, settingsForm(state))) return saveRest(state, state.meeting);
  const body = requestOf(state);
  saveDraft(state, settingsForm, async ({ client }) => {
    const /** @type {Meeting} */ meeting = await client.request("PATCH", "", { body });
    if (body.exceptions && !meeting.exceptions) throw new ApiError("unavailable"); // a v1.4.0 node has ignored them
    return meeting;
  }, ...writing(state, saveRest));
}

/**
 * @param {State} state
 * @param {Meeting} meeting with the saved settings
 */
function saveRest(state, meeting) {
  show(state, meeting);
  if (!isChanged(state, ORGANISER_FORM)) return confirm(state, t("saved"));
  addOrganiser(state, (later, withOrganiser) => {
    show(later, withOrganiser);
    confirm(later, t("saved"));
  });
}

/**
 * @param {State} state
 * @param {(state: State, meeting: Meeting) => void} [done]
 */
export function addOrganiser(state, done = hostsChanged) {
  saveDraft(state, () => ORGANISER_FORM, ({ client }, fields) => client.post("/organisers", fields), ...writing(state, done));
}

/**
 * The user no longer hosts the meeting.
 * @param {State} state
 * @param {string} [confirmation]
 */
function leave(state, confirmation = "") {
  state.drafts = {};
  state.writes++; // nothing is left to read
  runTask(state, async ({ navigate, feedback }) => {
    await navigate(HOME);
    feedback.confirm(confirmation);
  });
}

/**
 * @param {State} state
 * @param {Host} host
 */
export const removeOrganiser = (state, { id }) =>
  runTask(state, ({ client }) => client.request("DELETE", "/organisers", { body: { id } }),
    ...writing(state, (later, /** @type {Meeting} */ meeting) =>
      (meeting.role === "host" ? hostsChanged(later, meeting) : leave(later))));

/**
 * @param {State} state
 * @param {Host} host
 */
export const handOver = (state, { id }) =>
  runTask(state, ({ client }) => client.post("/owner", { id }), ...writing(state, hostsChanged));

/** @param {State} state */
export const revoke = (state) =>
  runTask(state, ({ client }) => client.post("/revoke"), ...writing(state, (later, /** @type {Meeting} */ meeting) => {
    show(later, meeting);
    runTask(later, ({ replaceURL }) => replaceURL(`${meeting.path}#settings`));
    confirm(later, t("revoked"));
  }));

/** @param {State} state */
export const deleteMeeting = (state) =>
  runTask(state, ({ client }) => client.request("DELETE", ""), ...writing(state, (later) => leave(later, t("meetingDeleted"))));

/**
 * @param {MeetingContext} context
 * @returns {Settings}
 */
export function startSettings(context) {
  const /** @type {State} */ initial = {
    ...initialBase(), meeting: context.meeting, occurrences: [], listed: FIRST_OCCURRENCES, activity: {}, zone: ownZone(),
    writes: 0, refusal: "",
  };
  return new ServiceLoop(initial,
    { io: context, signal: context.signal, reconcilers: [follow], drafts: draftScope(context, SETTINGS) });
}
