// @ts-check
// The hosts' card for the attendance list.
import { t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { saveFile } from "../../../web/page/ui/download.js";
import { actionButton, box, heading } from "../../../web/page/ui/widgets.js";

/** @param {import("../state/recordings.js").Recordings} recordings */
export function attendanceCard(recordings) {
  const { feedback } = recordings.context, name = t("attendance");
  async function remove() {
    const agreed = await confirmed(t("delete_attendance"), t("deleteFileConsequence"), t("delete"));
    if (agreed) await recordings.deleteAttendance();
  }
  return box("card row spread", heading("h2", name), box("row",
    actionButton(feedback, "CSV", {
      id: "attendance-file", class: "small", icon: "download", "aria-label": t("downloadAs", { name, format: "CSV" }),
    }, async () => saveFile(await recordings.attendanceFile())),
    actionButton(feedback, t("delete"), {
      class: "plain caution small", icon: "trash", "aria-label": t("actionOn", { action: t("delete"), name }),
    }, remove)));
}
