// @ts-check
// The invitation to a meeting: its link, and the dial-in number and PIN.
import { element, icon } from "/assets/dom.js";
import { t } from "/assets/i18n.js";
import { titleOf } from "./format.js";
import { Feedback, box, button, field, hint, openDialog } from "./widgets.js";

/** @import { Meeting } from "./api.js" */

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
 * @param {Feedback} feedback
 */
export function invitation(meeting, feedback) {
  const lines = [t("invitationText", { title: titleOf(meeting) }), invitationURL(meeting)];
  if (meeting.dial_in) lines.push("", `${t("dialIn")} ${meeting.dial_in.number}`, `${t("dialPIN")} ${formatPIN(meeting.dial_in.pin)}`);
  return box("stack",
    linkField("invite-link", t("invitationLink"), invitationURL(meeting), feedback),
    hint(t(`access_${meeting.access}_hint`)),
    dialIn(meeting),
    box("row", button(t("copyInvitation"), { id: "copy-invitation", icon: "document" }, () => copy(lines.join("\n"), feedback))));
}

/** @param {Meeting} meeting */
export function openInvitation(meeting) {
  const feedback = new Feedback();
  const dialog = openDialog(t("invite"), invitation(meeting, feedback), feedback.root,
    box("row end", button(t("close"), { className: "primary" }, () => { dialog.close(); })));
}
