// @ts-check
// The invitation to a meeting: its link, its date, and the dial-in number and PIN.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { saveFile } from "../../../web/page/ui/download.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea, field, hint, icon, link } from "../../../web/page/ui/widgets.js";
import { copy } from "../state/clipboard.js";
import { calendarFile, formatPIN, invitationMail, invitationText, invitationURL } from "../state/invitation.js";
import { scheduleLines } from "./schedule.js";

/** @import { Meeting, MeetingClient } from "../client/api.js" */

/**
 * A read-only URL with a button that copies it.
 * @param {string} id
 * @param {string} label
 * @param {string} url
 * @param {Feedback} feedback
 */
export const linkField = (id, label, url, feedback) => field(label,
  h("input", { id, value: url, readonly: true, onfocus: (event) => event.target.select() }),
  button(t("copyLink"), { class: "tonal", icon: "copy" }, () => copy(url, feedback)));

export const encryptionLine = () =>
  h("p", { class: "dial-in encrypted" }, icon("padlock"), h("span", { class: "lines" },
    h("strong", {}, t("encrypted")), h("span", { class: "hint" }, t("encryptedHint"))));

/** @param {Meeting} meeting */
export const dialIn = ({ dial_in: phone }) => phone &&
  h("p", { class: "dial-in" }, icon("dial"), h("span", { class: "lines" },
    h("span", {}, `${t("dialIn")} `, h("a", { href: `tel:${phone.number.replace(/[^+\d]/g, "")}` }, phone.number)),
    h("span", {}, `${t("dialPIN")} `, h("strong", {}, formatPIN(phone.pin)))));

/**
 * @param {Meeting} meeting
 * @param {MeetingClient} client
 * @param {Feedback} feedback
 */
export const invitation = (meeting, client, feedback) => box("stack",
  linkField("invite-link", t("invitationLink"), invitationURL(meeting), feedback),
  hint(t(`access_${meeting.access}_hint`)),
  client.encrypted && encryptionLine(),
  scheduleLines(meeting),
  dialIn(meeting),
  box("row",
    button(t("copyInvitation"), { id: "copy-invitation", icon: "document" },
      () => copy(invitationText(meeting), feedback)),
    // In this tab, a webmail service would replace the call.
    link(t("inviteByMail"), { id: "mail-invitation", icon: "mail", target: "_blank", rel: "noreferrer" },
      invitationMail(meeting)),
    meeting.schedule && actionButton(feedback, t("calendarFile"), { id: "calendar-file", icon: "download" },
      async () => saveFile(await calendarFile(meeting, client)))));

/**
 * @param {Meeting} meeting
 * @param {MeetingClient} client
 */
export function openInvitation(meeting, client) {
  const feedback = new Feedback();
  openDialog(t("invite"), ({ close }) => [
    invitation(meeting, client, feedback),
    feedbackArea(feedback),
    box("row end", button(t("close"), { class: "primary" }, close)),
  ]);
}
