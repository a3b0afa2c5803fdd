// @ts-check
// The card on which a host prepares polls before the meeting, and downloads their results afterwards.
import { language, t } from "../../../web/page/i18n.js";
import { csv } from "../state/attendancefile.js";
import { titleOf } from "../state/format.js";
import { saveFile } from "../ui/download.js";
import { Feedback, box, heading, hint } from "../widgets.js";
import { PollList } from "./list.js";
import { rowsOf } from "./results.js";

/** @param {import("../state/context.js").MeetingContext} context */
export async function pollsCard({ client, meeting }) {
  const feedback = new Feedback(), list = new PollList(client, feedback, refresh, false), name = t("polls");
  /** @type {import("./results.js").Poll[]} */
  let closed = [];

  async function refresh() {
    /** @type {import("./polls.js").View} */
    const { current, others = [] } = await client.request("GET", "/polls?all");
    const all = current ? [...others, current] : others;
    closed = all.filter(({ state }) => state === "closed");
    downloads.hidden = !closed.length;
    list.draw(all);
  }

  async function spreadsheet() {
    await refresh();
    const rows = [t("pollColumns").split(",")];
    for (const { id } of closed) rows.push(...rowsOf(await client.request("GET", `/polls/${id}`)));
    return new Blob([csv(rows, t("csvSeparator"))], { type: "text/csv" });
  }

  async function report() {
    const query = new URLSearchParams({ language, zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
    return (await client.fetch("GET", `/m/api/meetings/${meeting.id}/poll-report?${query}`)).blob();
  }

  /** @type {(extension: string, content: () => Promise<Blob>) => HTMLElement} */
  const download = (extension, content) => {
    const format = extension.toUpperCase(), ariaLabel = t("downloadAs", { name, format });
    return feedback.button(format, { id: `polls-${extension}`, className: "small", icon: "download", ariaLabel },
      async () => saveFile({ name: `${titleOf(meeting)} - ${name}.${extension}`, content: await content() }));
  };
  const downloads = box("row", download("odt", report), download("csv", spreadsheet));
  await refresh();
  return box("card stack", box("row spread", heading("h2", name), downloads), hint(t("pollsCardHint")), feedback.root,
    list.root);
}
