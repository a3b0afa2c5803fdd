// @ts-check
// The settings screen of a meeting.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { formatDate, titleOf } from "./format.js";
import { invitation, linkField } from "./invitation.js";
import { forgetButton, organisers } from "./organisers.js";
import { presetsCard } from "./presets.js";
import { scheduleCard } from "./schedule.js";
import { HOME } from "./shell.js";
import { box, button, choice, confirmed, field, heading, hint, link } from "./widgets.js";

/** @import { Meeting, Session } from "./api.js" */
/** @import { MeetingContext } from "./main.js" */

/** In characters, as on the server. */
const TITLE_LIMIT = 100;

/**
 * Returns the form fields "title" and "access".
 * @param {Session} session
 * @param {Pick<Meeting, "title" | "access">} meeting
 */
export function meetingFields(session, { title, access }) {
  const modes = session.provider ? ["colleagues", "waiting_room", "signed_in", "link"] : ["waiting_room", "link"];
  const choices = modes.map((value) =>
    choice(element("input", { type: "radio", name: "access", value, checked: value === access }), t(`access_${value}`), t(`access_${value}_hint`)));
  return [
    field(t("meetingTitle"), element("input", { id: "meeting-title", name: "title", value: title, maxLength: TITLE_LIMIT, autocomplete: "off" })),
    element("fieldset", {}, element("legend", {}, t("whoCanJoin")), box("choices", ...choices)),
  ];
}

/**
 * Returns the title and tabs of the hosts' screens.
 * @param {MeetingContext} context
 */
export function meetingHeader({ meeting, session }) {
  const tabs = ["settings", "activities", "recordings"].map((name) =>
    element("a", { id: `open-${name}`, href: `${meeting.path}#${name}`, ariaCurrent: location.hash === `#${name}` ? "page" : null }, t(name)));
  return box("stack tight",
    (session.user || session.may_create) && box("row", link(t("myMeetings"), { className: "plain back", icon: "back" }, HOME)),
    box("row spread", heading("h1", titleOf(meeting)), link(t("joinMeeting"), { id: "enter", className: "primary", icon: "cam" }, meeting.path)),
    element("nav", { className: "tabs", ariaLabel: t("title") }, ...tabs));
}

/** @param {MeetingContext} context */
export function showSettings(context) {
  const { shell, session, client, meeting, signal, navigate } = context;
  const { feedback } = shell;

  /**
   * @param {Meeting} changed
   * @param {string} confirmation
   */
  function redraw(changed, confirmation) {
    if (signal.aborted) return;
    history.replaceState(null, "", `${changed.path}#settings`);
    showSettings({ ...context, meeting: { ...meeting, schedule: undefined, ...changed } });
    feedback.confirm(confirmation);
  }

  /**
   * @param {object} body
   * @param {string} focus the ID of the form's button
   */
  async function save(body, focus) {
    redraw(await client.request("PATCH", "", { body }), t("saved"));
    document.getElementById(focus)?.focus();
  }

  async function revoke() {
    if (await confirmed(t("revokeQuestion"), t("revokeConsequence"), t("revoke"))) redraw(await client.post("/revoke"), t("revoked"));
  }

  async function remove() {
    if (!(await confirmed(t("deleteMeetingQuestion"), t("deleteMeetingConsequence"), t("deleteMeeting")))) return;
    await client.request("DELETE", "");
    await navigate(HOME);
    feedback.confirm(t("meetingDeleted"));
  }

  shell.show("settings", `${t("settings")} – ${titleOf(meeting)}`, meetingHeader(context), box("columns",
    meeting.host_path && box("card stack wide", element("p", { className: "alert calm" }, t("hostLinkHint")),
      linkField("host-link", t("hostLink"), location.origin + meeting.host_path, feedback)),
    box("card stack", heading("h2", t("invite")), invitation(meeting, client, feedback), hint(t("meetingExpires", { date: formatDate(meeting.expires) }))),
    box("card stack", heading("h2", t("titleAndAccess")),
      feedback.form((fields) => save({ ...fields, attendance: "attendance" in fields }, "save"), ...meetingFields(session, meeting),
        choice(element("input", { type: "checkbox", role: "switch", name: "attendance", checked: meeting.attendance }), t("attendance"), t("attendanceHint")),
        box("row", button(t("save"), { id: "save", className: "tonal" })))),
    presetsCard(context, (body) => save(body, "save-presets")),
    scheduleCard(context, (body) => save(body, "save-date")),
    organisers(context, redraw),
    box("card stack wide", heading("h2", t("revokeOrDelete")),
      box("row spread", hint(t("revokeHint")), feedback.button(t("revoke"), { id: "revoke", className: "caution" }, revoke)),
      meeting.owns !== false && box("row spread", hint(t("deleteMeetingHint")), feedback.button(t("deleteMeeting"), { id: "delete", className: "caution" }, remove))),
    box("row wide", forgetButton(context))));
}
