// @ts-check
// A meeting's results as files: the record of decisions, and a spreadsheet.
import { language, t } from "../../../../web/page/i18n.js";
import { csv } from "../csv.js";
import { titleOf } from "../format.js";
import { runTask } from "../loop/tasks.js";
import { knownPolls } from "./agenda.js";
import { rowsOf } from "./results.js";

/** @import { Agenda, AgendaIO, Overview } from "./agenda.js" */

/**
 * @typedef {AgendaIO & {meeting: import("../../client/api.js").Meeting,
 *   saveFile: (file: {name: string, content: Blob}) => void}} FileIO
 */

/** @param {Readonly<Agenda>} state */
export const hasResults = (state) => knownPolls(state).some((poll) => poll.state === "closed");

/** @param {FileIO} io */
async function saveRecord({ client, meeting, saveFile }) {
  const query = new URLSearchParams({ language, zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
  const response = await client.fetch("GET", `/m/api/meetings/${meeting.id}/poll-report?${query}`);
  saveFile({ name: `${titleOf(meeting)} - ${t("recordTitle")}.odt`, content: await response.blob() });
}

/** @param {FileIO} io */
async function saveSpreadsheet({ client, meeting, saveFile }) {
  /** @type {Overview} */
  const { current, others = [] } = await client.request("GET", "/polls?all");
  const rows = [t("pollColumns").split(",")];
  for (const poll of [...others, current]) {
    if (poll?.state === "closed") rows.push(...rowsOf(await client.request("GET", `/polls/${poll.id}`)));
  }
  const content = new Blob([csv(rows, t("csvSeparator"))], { type: "text/csv" });
  saveFile({ name: `${titleOf(meeting)} - ${t("polls")}.csv`, content });
}

/** @param {Agenda} state */
export const downloadRecord = (state) => runTask(state, saveRecord);

/** @param {Agenda} state */
export const downloadSpreadsheet = (state) => runTask(state, saveSpreadsheet);
