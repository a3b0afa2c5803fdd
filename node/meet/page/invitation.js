// @ts-check
// The invitation to a meeting: its link, its date, and the dial-in number and PIN.
import { element, icon } from "../../web/page/dom.js";
import { language, t } from "../../web/page/i18n.js";
import { titleOf } from "./format.js";
import { describeSchedule, scheduleLines } from "./schedule.js";
import { Feedback, box, button, field, hint, openDialog, saveFile } from "./widgets.js";

/** @import { Meeting, MeetingClient } from "./api.js" */

/** @param {Meeting} meeting */
export const invitationURL = (meeting) => location.origin + meeting.path;

/** @param {string} pin */
const formatPIN = (pin) => `${pin.replace(/\d{4}(?=\d)/g, "$&\u00a0")}\u00a0#`;

/**
 * @param {string} text
 * @param {Feedback} feedback
 */
export async function copy(text, feedback) {
  try {
    await navigator.clipboard.writeText(text);
    feedback.confirm(t("copiedToClipboard"));
  } catch {
    feedback.error(t("copyFailed", { text }));
  }
}

/**
 * Returns a read-only URL with a button that copies it.
 * @param {string} id
 * @param {string} label
 * @param {string} url
 * @param {Feedback} feedback
 */
export function linkField(id, label, url, feedback) {
  const input = element("input", { id, value: url, readOnly: true, onfocus: () => input.select() });
  return field(label, input, button(t("copyLink"), { className: "tonal", icon: "copy" }, () => copy(url, feedback)));
}

/** @param {Meeting} meeting */
export function dialIn({ dial_in: phone }) {
  return phone && element("p", { className: "dial-in" }, icon("dial"), element("span", { className: "lines" },
    element("span", {}, `${t("dialIn")} `, element("a", { href: `tel:${phone.number.replace(/[^+\d]/g, "")}` }, phone.number)),
    element("span", {}, `${t("dialPIN")} `, element("strong", {}, formatPIN(phone.pin)))));
}

/**
 * @param {Meeting} meeting
 * @param {MeetingClient} client
 * @param {Feedback} feedback
 */
export function invitation(meeting, client, feedback) {
  const lines = [t("invitationText", { title: titleOf(meeting) }), invitationURL(meeting)], date = meeting.schedule && describeSchedule(meeting.schedule);
  if (date) lines.push("", date);
  if (meeting.attendance) lines.push("", t("attendanceNotice"));
  const download = async () => saveFile(`${titleOf(meeting)}.ics`, await (await client.fetch("GET", `/m/api/meetings/${meeting.id}/calendar?language=${language}`)).blob());
  if (meeting.dial_in) lines.push("", `${t("dialIn")} ${meeting.dial_in.number}`, `${t("dialPIN")} ${formatPIN(meeting.dial_in.pin)}`);
  return box("stack",
    linkField("invite-link", t("invitationLink"), invitationURL(meeting), feedback),
    hint(t(`access_${meeting.access}_hint`)),
    meeting.schedule && box("dial-in", icon("clock"), scheduleLines(meeting.schedule)),
    dialIn(meeting),
    box("row", button(t("copyInvitation"), { id: "copy-invitation", icon: "document" }, () => copy(lines.join("\n"), feedback)),
      date && feedback.button(t("calendarFile"), { id: "calendar-file", icon: "download" }, download)));
}

/**
 * @param {Meeting} meeting
 * @param {MeetingClient} client
 */
export function openInvitation(meeting, client) {
  const feedback = new Feedback();
  const dialog = openDialog(t("invite"), invitation(meeting, client, feedback), feedback.root,
    box("row end", button(t("close"), { className: "primary" }, () => { dialog.close(); })));
}
