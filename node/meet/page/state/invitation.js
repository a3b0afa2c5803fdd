// @ts-check
// The invitation to a meeting, as a link, a text and a calendar file.
import { language, t } from "../../../web/page/i18n.js";
import { isEncrypted, meetingIn } from "../client/links.js";
import { titleOf } from "./format.js";
import { describeSchedule } from "./schedule.js";

/** @import { Meeting, MeetingClient } from "../client/api.js" */

/** @param {Meeting} meeting */
export const invitationURL = (meeting) => location.origin + meeting.path;

/** @param {string} pin */
export const formatPIN = (pin) => `${pin.replace(/\d{4}(?=\d)/g, "$&\u00a0")}\u00a0#`;

/**
 * It has no start in the user's own time zone, because others will read it.
 * @param {Meeting} meeting
 */
export function invitationText(meeting) {
  const { schedule, attendance, dial_in: phone } = meeting;
  return [
    `${t("invitationText", { title: titleOf(meeting) })}\n${invitationURL(meeting)}`,
    schedule && describeSchedule(schedule),
    isEncrypted(meetingIn(meeting.path)) && t("invitationEncrypted"),
    attendance && t("attendanceNotice"),
    phone && `${t("dialIn")} ${phone.number}\n${t("dialPIN")} ${formatPIN(phone.pin)}`,
  ].filter(Boolean).join("\n\n");
}

/**
 * @param {Meeting} meeting
 * @param {MeetingClient} client
 */
export async function calendarFile(meeting, client) {
  const response = await client.fetch("GET", `/m/api/meetings/${meeting.id}/calendar?language=${language}`);
  return { name: `${titleOf(meeting)}.ics`, content: await response.blob() };
}
