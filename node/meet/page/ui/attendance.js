// @ts-check
// The hosts' card for the attendance list.
import { clock, number, t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionButton, box, feedbackArea, heading } from "../../../web/page/ui/widgets.js";
import { deleteAttendance, downloadAttendance, roleOf, toggleAttendance } from "../state/attendance.js";
import { formerNamesOf, kindOf } from "../state/attendancefile.js";
import { formatDate } from "../state/format.js";

/** @import { Day } from "../state/attendancefile.js" */

/** @param {import("./recordings.js").HostView} view */
export function attendanceCard({ loop, feedbackOf }) {
  const feedback = feedbackOf("attendance"), name = t("attendance"), { open, days, incomplete } = loop.state.attendance;
  async function remove() {
    const agreed = await confirmed(t("delete_attendance"), t("deleteFileConsequence"), t("delete"));
    if (agreed) await loop.perform(deleteAttendance);
  }
  /** @param {boolean} shown */
  const toggle = (shown) => feedback.run(`toggle ${shown}`, () => loop.perform(toggleAttendance, shown));
  return h("div", { id: "attendance-list", class: "card stack tight" },
    box("row spread", heading("h2", name), box("row",
      actionButton(feedback, "CSV", {
        id: "attendance-file", class: "small", icon: "download", "aria-label": t("downloadAs", { name, format: "CSV" }),
      }, () => loop.perform(downloadAttendance)),
      actionButton(feedback, t("delete"), {
        class: "plain caution small", icon: "trash", "aria-label": t("actionOn", { action: t("delete"), name }),
      }, remove))),
    feedbackArea(feedback),
    incomplete && h("p", { class: "alert", role: "alert" }, t("attendanceIncomplete")),
    h("details", { ontoggle: (event) => toggle(event.target.open) },
      h("summary", { id: "attendance-toggle" }, t("attendanceShow")),
      open && days && memo("tables", [days], () => tables(days))));
}

/** @param {Day[]} days */
function tables(days) {
  const dates = [...new Set(days.map(({ date }) => date))];
  // The tabindex lets a keyboard scroll it.
  return h("div", { class: "attendance-days", tabindex: 0, role: "group", "aria-label": t("attendance") },
    dates.map((date) => table(days.filter((day) => day.date === date))));
}

/** @param {Day[]} days of one date */
function table(days) {
  const [name, , ...times] = t("attendanceColumns").split(",").slice(0, 5);
  const date = formatDate(new Date(1000 * days[0].first.joined_s).toISOString());
  return h("table", {},
    h("caption", {}, t("attendanceCaption", { date, n: days.length })),
    h("thead", {}, h("tr", {}, [name, ...times].map((title) => h("th", { scope: "col" }, title)))),
    h("tbody", {}, days.map(row)));
}

/** @param {Day} day */
function row(day) {
  const time = (/** @type {number} */ seconds) => clock(new Date(1000 * seconds)), names = formerNamesOf(day);
  return h("tr", {},
    h("th", { scope: "row" }, box("lines",
      h("bdi", {}, day.name),
      h("span", { class: "hint" }, roleOf(kindOf(day))),
      names && h("span", { class: "hint" }, t("attendanceFormerly", { names })))),
    h("td", {}, time(day.first.joined_s)),
    h("td", {}, day.left ? time(day.left) : "–"),
    h("td", {}, day.left ? number(Math.round(day.seconds / 60), 0) : "–"));
}
