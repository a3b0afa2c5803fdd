// @ts-check
// The hosts' list of prepared polls and earlier results.
import { t } from "../../../web/page/i18n.js";
import { formatDateTime } from "../state/format.js";
import { KeyedList, box, button, confirmed, heading, hint } from "../widgets.js";
import { editPoll } from "./editor.js";
import { chooseElectorate } from "./electorate.js";
import { resultOf } from "./results.js";

/** @import { Poll } from "./results.js" */

export class PollList {
  #client;
  #feedback;
  #refresh;
  #inCall;
  #items;

  /**
   * @param {import("../client/api.js").MeetingClient} client
   * @param {import("../widgets.js").Feedback} feedback
   * @param {() => Promise<unknown>} refresh
   * @param {boolean} inCall polls are opened in the call, and results are deleted outside it
   */
  constructor(client, feedback, refresh, inCall) {
    this.#client = client;
    this.#feedback = feedback;
    this.#refresh = refresh;
    this.#inCall = inCall;
    const add = button(t("pollNew"), { id: "poll-new", icon: "add" }, () => editPoll(this.#command));
    this.#items = new KeyedList(box("stack tight"), add);
    this.root = box("stack tight", box("row", add), this.#items.root);
  }

  /** @type {import("../incall.js").Command} */
  #command = async (route, body) => {
    await this.#client.post(route, body);
    await this.#refresh();
  };

  /** @param {Poll[]} polls */
  draw(polls) {
    const shown = [...polls.filter(({ opened }) => !opened), ...polls.filter(({ opened }) => opened).reverse()];
    this.#items.update(shown, (poll) => JSON.stringify(poll), (poll) => ({ root: this.#item(poll) }));
  }

  /** @param {Poll} poll */
  #item(poll) {
    const { id, question, kind, state, opened } = poll, draft = state === "draft";
    /** @type {(label: string, className: string, run: () => unknown) => HTMLElement} */
    const action = (label, className, run) => this.#feedback.button(label,
      { className: `${className} small`, ariaLabel: t("actionOn", { action: label, name: question }) }, run);
    return box("part stack tight", heading("h3", question),
      hint(`${t(`poll_${kind}`)} · ${opened ? formatDateTime(opened) : t("pollPrepared")}`),
      state === "closed" && resultOf(poll, () => this.#client.request("GET", `/polls/${id}`)),
      state === "closing" && hint(t("voteCounting")),
      box("row",
        draft && this.#inCall && action(t("pollOpen"), "open primary", () => this.#open(poll)),
        draft && action(t("pollEdit"), "edit plain", () => editPoll(this.#command, poll)),
        state === "open" && action(t("pollClose"), "tonal", () => this.#command(`/polls/${id}/close`)),
        state !== "open" && (draft || !this.#inCall)
          && action(t("delete"), "delete plain caution", () => this.#remove(poll))));
  }

  /** @param {Poll} poll */
  async #open(poll) {
    if (poll.kind === "quick") await this.#command(`/polls/${poll.id}/open`);
    else chooseElectorate(poll, await this.#client.request("GET", "/voters"), this.#command);
  }

  /** @param {Poll} poll */
  async #remove({ id, state }) {
    if (state !== "draft" && !(await confirmed(t("pollDeleteQuestion"), t("pollDeleteHint"), t("delete")))) return;
    await this.#client.request("DELETE", `/polls/${id}`);
    await this.#refresh();
  }
}
