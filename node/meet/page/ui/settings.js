// @ts-check
// The settings screen of a meeting.
import { t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, field, heading, hint, select, submitButton,
} from "../../../web/page/ui/widgets.js";
import { formatDate } from "../state/format.js";
import { PRESET_SWITCHES, Settings } from "../state/settings.js";
import { forgetButton } from "./account.js";
import { hostScreen } from "./hostscreen.js";
import { invitation, linkField } from "./invitation.js";
import { chatModes, switchField, titleAndAccess } from "./meetingfields.js";
import { organisersCard } from "./organisers.js";
import { scheduleCard } from "./schedule.js";
import { showScreen } from "./shell.js";

/** @param {import("../state/context.js").MeetingContext} context */
export function showSettings(context) {
  const settings = new Settings(context);
  showScreen(() => settingsScreen(settings));
}

/** @param {Settings} settings */
function settingsScreen(settings) {
  const { meeting } = settings.state, context = { ...settings.context, meeting }, { client, feedback } = context;
  return hostScreen("settings", context, box("columns",
    meeting.host_path && box("card stack wide", h("p", { class: "alert calm" }, t("hostLinkHint")),
      linkField("host-link", t("hostLink"), location.origin + meeting.host_path, feedback)),
    box("card stack", heading("h2", t("invite")), invitation(meeting, client, feedback),
      hint(t("meetingExpires", { date: formatDate(meeting.expires) }))),
    accessCard(settings),
    presetsCard(settings),
    scheduleCard(settings),
    organisersCard(settings),
    revokeOrDeleteCard(settings),
    box("row wide", forgetButton(context))));
}

/** @param {Settings} settings */
function accessCard(settings) {
  const { session, feedback } = settings.context, { meeting } = settings.state;
  return box("card stack", heading("h2", t("titleAndAccess")),
    actionForm(feedback, "save", (fields) => settings.saveAccess(fields),
      titleAndAccess(session, meeting),
      switchField("attendance", "attendance", meeting.attendance),
      box("row", submitButton(feedback, t("save"), { id: "save", class: "tonal" }))));
}

/** @param {Settings} settings */
function presetsCard(settings) {
  const { feedback, client } = settings.context, { meeting } = settings.state;
  const switches = PRESET_SWITCHES.filter(([name]) => !client.encrypted || !["webinar", "chat_history"].includes(name));
  return box("card stack", heading("h2", t("presets")),
    actionForm(feedback, "save-presets", (fields) => settings.savePresets(fields),
      switches.map(([name, label]) => switchField(name, label, meeting[name])),
      field(t("chatMode"), select({ id: "preset-chat", name: "chat", defaultValue: meeting.chat }, chatModes())),
      box("row", submitButton(feedback, t("save"), { id: "save-presets", class: "tonal" }))));
}

/** @param {Settings} settings */
function revokeOrDeleteCard(settings) {
  const { feedback } = settings.context;
  async function revoke() {
    if (await confirmed(t("revokeQuestion"), t("revokeConsequence"), t("revoke"))) await settings.revoke();
  }
  async function remove() {
    const agreed = await confirmed(t("deleteMeetingQuestion"), t("deleteMeetingConsequence"), t("deleteMeeting"));
    if (agreed) await settings.deleteMeeting();
  }
  return box("card stack wide", heading("h2", t("revokeOrDelete")),
    box("row spread", hint(t("revokeHint")),
      actionButton(feedback, t("revoke"), { id: "revoke", class: "caution" }, revoke)),
    settings.state.meeting.owns !== false && box("row spread", hint(t("deleteMeetingHint")),
      actionButton(feedback, t("deleteMeeting"), { id: "delete", class: "caution" }, remove)));
}
