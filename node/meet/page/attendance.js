// @ts-check
// The hosts' card for the attendance list.
import { t } from "../../web/page/i18n.js";
import { attendanceRows, csv } from "./state/attendancefile.js";
import { titleOf } from "./state/format.js";
import { saveFile } from "./ui/download.js";
import { box, confirmed, forwardTo, heading } from "./widgets.js";

/**
 * @param {import("./state/context.js").MeetingContext} context
 * @param {() => Promise<void>} refresh
 */
export function attendanceCard({ client, meeting, feedback: target }, refresh) {
  const feedback = forwardTo(target);
  const name = t("attendance");
  async function download() {
    const { visits, incomplete } = await client.request("GET", "/attendance");
    const rows = [t("attendanceColumns").split(","), ...attendanceRows(visits, (kind) => t(kind === "host" ? "markHost" : `visitor_${kind}`))];
    saveFile({ name: `${titleOf(meeting)} - ${name}.csv`, content: new Blob([csv(rows, t("csvSeparator"))], { type: "text/csv" }) });
    if (incomplete) feedback.error(t("attendanceIncomplete"));
  }
  async function remove() {
    if (await confirmed(t("delete_attendance"), t("deleteFileConsequence"), t("delete"))) await client.request("DELETE", "/attendance").then(refresh);
  }
  return box("card row spread", heading("h2", name), box("row",
    feedback.button("CSV", { id: "attendance-file", className: "small", icon: "download", ariaLabel: t("downloadAs", { name, format: "CSV" }) }, download),
    feedback.button(t("delete"), { className: "plain caution small", icon: "trash", ariaLabel: t("actionOn", { action: t("delete"), name }) }, remove)));
}
