// @ts-check
// The attendance list, as a table on the hosts' screen and as a file.
import { t } from "../../../web/page/i18n.js";
import { attendanceRows, daysOf } from "./attendancefile.js";
import { csv } from "./csv.js";
import { titleOf } from "./format.js";
import { readAgain } from "./loop/polling.js";
import { runTask } from "./loop/tasks.js";

/** @import { Day, Visit } from "./attendancefile.js" */
/** @import { Recordings } from "./recordings.js" */

/**
 * @typedef {object} Attendance
 * @property {boolean} open whether the table is shown
 * @property {Day[]} [days] the latest date first, and each date in the order of arrival
 * @property {boolean} [incomplete] the list is full
 */

/** @param {string} kind of an attendee */
export const roleOf = (kind) => t(kind === "host" ? "markHost" : `visitor_${kind}`);

/**
 * Each read is audited, so only the user causes one.
 * @param {Recordings} state
 * @param {(state: Recordings, visits: Visit[]) => void} [done]
 */
function readList(state, done) {
  runTask(state, ({ client }) => client.request("GET", "/attendance"), (later, { visits, incomplete }) => {
    const days = daysOf(visits).sort((a, b) => b.date.localeCompare(a.date));
    later.attendance = { ...later.attendance, days, incomplete };
    done?.(later, visits);
  });
}

/**
 * @param {Recordings} state
 * @param {boolean} open
 */
export function toggleAttendance(state, open) {
  state.attendance = { open };
  if (open) readList(state);
}

/** @param {Recordings} state */
export function downloadAttendance(state) {
  readList(state, (later, visits) => {
    const text = csv([t("attendanceColumns").split(","), ...attendanceRows(visits, roleOf)], t("csvSeparator"));
    const name = `${titleOf(later.meeting)} - ${t("attendance")}.csv`;
    runTask(later, ({ saveFile }) => saveFile({ name, content: new Blob([text], { type: "text/csv" }) }));
  });
}

/** @param {Recordings} state */
export function deleteAttendance(state) {
  runTask(state, ({ client }) => client.request("DELETE", "/attendance"), (later) => readAgain(later, "files"));
}
