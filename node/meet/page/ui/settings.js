// @ts-check
// The settings screen of a meeting.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice, unsavedChanges } from "../../../web/page/ui/drafts.js";
import { h } from "../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, button, field, heading, hint, link, select, submitButton,
} from "../../../web/page/ui/widgets.js";
import { HOME } from "../state/context.js";
import { formatDate } from "../state/format.js";
import { isDate } from "../state/occurrences.js";
import { describeSchedule, formatWallClock } from "../state/schedule.js";
import {
  PRESET_SWITCHES, deleteMeeting, droppedDates, pendingOnLink, removeDate, revoke, save, settingsForm, startSettings,
} from "../state/settings.js";
import { forgetButton, providerLink } from "./account.js";
import { hostScreen } from "./hostscreen.js";
import { invitation, linkField } from "./invitation.js";
import { accessField, chatModes, switchField, titleField } from "./meetingfields.js";
import { occurrenceList } from "./occurrences.js";
import { organisersCard } from "./organisers.js";
import { scheduleFields } from "./schedule.js";
import { showScreen } from "./shell.js";

/** @import { Controls } from "../../../web/page/ui/drafts.js" */
/** @import { MeetingContext } from "../state/context.js" */
/** @import { Settings } from "../state/settings.js" */

/** The key of each field's label, unless it is a part of the schedule. */
const LABELS = new Map([
  ["title", "meetingTitle"], ["access", "whoCanJoin"], ["attendance", "attendance"], ["chat", "chatMode"], ...PRESET_SWITCHES,
]);

/** @param {MeetingContext} context */
export function showSettings(context) {
  const settings = startSettings(context), organiserFeedback = new Feedback();
  showScreen(() => settingsScreen(settings, { ...context, meeting: settings.state.meeting }, organiserFeedback));
}

/**
 * @param {Settings} settings
 * @param {MeetingContext} context
 * @param {Feedback} organiserFeedback
 */
function settingsScreen(settings, context, organiserFeedback) {
  const { session, feedback } = context, controls = bindForm(settings, settingsForm(settings.state));
  return hostScreen("settings", context, box("columns",
    actionForm(feedback, "save", () => settings.perform(save),
      box("columns",
        settings.state.refusal !== "not_found" && linkCards(context),
        box("card stack", heading("h2", t("titleAndAccess")),
          titleField(controls), accessField(controls, session), switchField("attendance", controls.checkbox("attendance"))),
        scheduleCard(settings, controls),
        presetsCard(controls, context)),
      saveBar(settings, context)),
    organisersCard(settings, organiserFeedback),
    revokeOrDeleteCard(settings, context),
    box("row wide", forgetButton(context))));
}

/** @param {MeetingContext} context */
const linkCards = ({ meeting, client, feedback }) => [
  meeting.host_path && box("card stack wide", h("p", { class: "alert calm" }, t("hostLinkHint")),
    linkField("host-link", t("hostLink"), location.origin + meeting.host_path, feedback)),
  box("card stack", heading("h2", t("invite")), invitation(meeting, client, feedback),
    hint(t("meetingExpires", { date: formatDate(meeting.expires) }))),
];

/**
 * @param {Settings} settings
 * @param {Controls} controls
 */
function scheduleCard(settings, controls) {
  const { start } = controls.values, detailed = Boolean(start || settings.state.meeting.schedule);
  return box("card stack", heading("h2", t("scheduleTitle")), hint(t("scheduleHint")),
    scheduleFields(controls, { startLabel: t("schedule_start"), detailed }),
    start && box("row", button(t("removeDate"), { id: "remove-date", "data-focus-fallback": "schedule-start" },
      () => settings.update(removeDate))),
    occurrenceList(settings, controls));
}

/**
 * @param {Controls} controls
 * @param {MeetingContext} context
 */
function presetsCard(controls, { client }) {
  const switches = PRESET_SWITCHES.filter(([name]) => !client.encrypted || !["webinar", "chat_history"].includes(name));
  return box("card stack", heading("h2", t("presets")),
    switches.map(([name, label]) => switchField(label, controls.checkbox(name))),
    field(t("chatMode"), select({ id: "preset-chat", ...controls.select("chat") }, chatModes())));
}

/**
 * The one Save button, with everything that the user must know before they press it.
 * @param {Settings} settings
 * @param {MeetingContext} context
 */
function saveBar(settings, context) {
  const form = settingsForm(settings.state), { refusal } = settings.state, dropped = droppedDates(settings.state).length;
  return h("div", { id: "save-bar", "data-focus-fallback": "save" }, box("stack",
    h("div", { class: "draft-notice", role: "alert" },
      refusal && refusalNotice(refusal, context),
      dropped > 0 && h("p", { id: "dropped-dates", class: "alert" }, t("exceptionsDropped", { n: dropped }))),
    draftNotice(settings, form, { conflict: (name, stored) => describeStored(name, stored, context.meeting) }),
    box("row end", unsavedChanges(settings, form), submitButton(context.feedback, t("save"), { id: "save", class: "primary" }))));
}

/**
 * @param {string} refusal
 * @param {MeetingContext} context
 */
function refusalNotice(refusal, { session: { provider } }) {
  const gone = refusal === "not_found";
  return h("div", { id: "settings-refused", class: "alert row spread" },
    h("p", {}, t(gone ? "settingsGone" : "settingsForbidden")),
    !gone && provider ? providerLink(provider) : link(t("home"), {}, HOME));
}

/**
 * Names a field, and the value that another host has given it.
 * @param {string} name
 * @param {any} stored
 * @param {import("../client/api.js").Meeting} meeting
 */
function describeStored(name, stored, meeting) {
  /** @type {(label: string, value: string) => string} */
  const named = (label, value) => t("settingIs", { name: label, value });
  if (isDate(name)) {
    const moved = stored.start ? formatWallClock(stored.start) : describeSchedule(meeting) || t("noDate");
    return named(formatDate(`${name}T12:00`), stored.cancelled ? t("occurrenceCancelled") : moved);
  }
  const label = t(LABELS.get(name) ?? `schedule_${name}`);
  if (typeof stored === "boolean") return named(label, t(stored ? "settingOn" : "settingOff"));
  if (name === "access" || name === "chat") return named(label, t(`${name}_${stored}`));
  if (name === "repeat") return named(label, t(`repeat_${stored || "never"}`));
  if (!stored) return named(label, t("settingEmpty"));
  if (name === "until") return named(label, formatDate(`${stored}T12:00`));
  return named(label, name === "start" ? formatWallClock(stored) : stored);
}

/**
 * @param {Settings} settings
 * @param {MeetingContext} context
 */
function revokeOrDeleteCard(settings, { meeting, feedback }) {
  const pending = () => pendingOnLink(settings.state);
  async function askAndRevoke() {
    if (await confirmed(t("revokeQuestion"), t("revokeConsequence"), t("revoke"), pending)) await settings.perform(revoke);
  }
  async function askAndDelete() {
    const agreed = await confirmed(t("deleteMeetingQuestion"), t("deleteMeetingConsequence"), t("deleteMeeting"), pending);
    if (agreed) await settings.perform(deleteMeeting);
  }
  return box("card stack wide", heading("h2", t("revokeOrDelete")),
    box("row spread", hint(t("revokeHint")),
      actionButton(feedback, t("revoke"), { id: "revoke", class: "caution" }, askAndRevoke)),
    meeting.owns !== false && box("row spread", hint(t("deleteMeetingHint")),
      actionButton(feedback, t("deleteMeeting"), { id: "delete", class: "caution" }, askAndDelete)));
}
