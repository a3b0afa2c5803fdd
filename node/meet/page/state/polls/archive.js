// @ts-check
// A meeting's polls outside the call, and their results as files.
import { language, t } from "../../../../web/page/i18n.js";
import { csv } from "../csv.js";
import { titleOf } from "../format.js";
import { Agenda, setPolls } from "./agenda.js";
import { rowsOf } from "./results.js";

export class PollArchive {
  #context;

  /** @param {import("../context.js").MeetingContext} context */
  constructor(context) {
    this.#context = context;
    this.agenda = new Agenda(context.client, () => this.load());
  }

  /** The earliest first. */
  get closed() { return this.agenda.state.polls.filter(({ state }) => state === "closed").reverse(); }

  /** @returns {Promise<void>} */
  async load() {
    /** @type {import("./polls.js").Overview} */
    const { current, others = [] } = await this.#context.client.request("GET", "/polls?all");
    this.agenda.update(setPolls, current ? [...others, current] : others);
  }

  /** @param {"odt" | "csv"} extension */
  async file(extension) {
    const content = await (extension === "csv" ? this.#spreadsheet() : this.#report());
    const title = t(extension === "csv" ? "polls" : "recordTitle");
    return { name: `${titleOf(this.#context.meeting)} - ${title}.${extension}`, content };
  }

  async #spreadsheet() {
    await this.load();
    const rows = [t("pollColumns").split(",")];
    for (const poll of this.closed) rows.push(...rowsOf(await this.agenda.read(poll)));
    return new Blob([csv(rows, t("csvSeparator"))], { type: "text/csv" });
  }

  async #report() {
    const { client, meeting } = this.#context;
    const query = new URLSearchParams({ language, zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
    return (await client.fetch("GET", `/m/api/meetings/${meeting.id}/poll-report?${query}`)).blob();
  }
}
