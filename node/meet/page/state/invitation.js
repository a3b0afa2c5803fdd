// @ts-check
// The invitation to a meeting, as a link, a text, an e-mail and a calendar file.
import { language, t } from "../../../web/page/i18n.js";
import { isEncrypted, meetingIn } from "../client/links.js";
import { titleOf } from "./format.js";
import { describeSchedule } from "./schedule.js";

/** @import { Meeting, MeetingClient } from "../client/api.js" */

/** In characters. Windows and some mail programs cut a URL at about 2,048, or ignore it. */
const MAILTO_LENGTH_LIMIT = 2000;
/** How much of a title that is too long each attempt keeps. */
const SHORTENING_FACTOR = 0.9;

/** @param {Meeting} meeting */
export const invitationURL = (meeting) => location.origin + meeting.path;

/** @param {string} pin */
export const formatPIN = (pin) => `${pin.replace(/\d{4}(?=\d)/g, "$&\u00a0")}\u00a0#`;

/**
 * It has no start in the user's own time zone, because others will read it.
 * @param {Meeting} meeting
 */
export function invitationText(meeting) {
  const { attendance, dial_in: phone } = meeting;
  return [
    `${t("invitationText", { title: titleOf(meeting) })}\n${invitationURL(meeting)}`,
    describeSchedule(meeting),
    isEncrypted(meetingIn(meeting.path)) && t("invitationEncrypted"),
    attendance && t("attendanceNotice"),
    phone && `${t("dialIn")} ${phone.number}\n${t("dialPIN")} ${formatPIN(phone.pin)}`,
  ].filter(Boolean).join("\n\n");
}

/**
 * RFC 6068, section 5: a line break is CRLF, and only the body has any.
 * @param {string} subject
 * @param {string} body
 */
const mailto = (subject, body) => `mailto:?subject=${encodeURIComponent(subject.replace(/[\r\n]+/g, " "))}`
  + `&body=${encodeURIComponent(body.replace(/\r\n?|\n/g, "\r\n"))}`;

/**
 * Returns the URL of a draft with the invitation. A character outside ASCII takes up to 12 there, so a long title is
 * shortened. The link never is.
 * @param {Meeting} meeting
 */
export function invitationMail(meeting) {
  const characters = [...new Intl.Segmenter().segment(titleOf(meeting))].map(({ segment }) => segment);
  for (let kept = characters.length; kept > 0; kept = Math.floor(kept * SHORTENING_FACTOR)) {
    const title = characters.slice(0, kept).join("") + (kept < characters.length ? "…" : "");
    const url = mailto(t("invitationSubject", { title }), invitationText({ ...meeting, title }));
    if (url.length <= MAILTO_LENGTH_LIMIT) return url;
  }
  return mailto(t("invitationSubject", { title: "…" }), invitationURL(meeting));
}

/**
 * @param {Meeting} meeting
 * @param {MeetingClient} client
 */
export async function calendarFile(meeting, client) {
  const response = await client.fetch("GET", `/m/api/meetings/${meeting.id}/calendar?language=${language}`);
  return { name: `${titleOf(meeting)}.ics`, content: await response.blob() };
}
