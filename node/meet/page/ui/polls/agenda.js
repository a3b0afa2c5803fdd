// @ts-check
// The hosts' list of prepared polls and earlier results.
import { t } from "../../../../web/page/i18n.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, heading, hint } from "../../../../web/page/ui/widgets.js";
import { formatDateTime } from "../../state/format.js";
import { keyOf } from "../../state/polls/results.js";
import { editPoll } from "./editor.js";
import { chooseElectorate } from "./electorate.js";
import { resultView } from "./results.js";

/** @import { Agenda } from "../../state/polls/agenda.js" */
/** @import { Poll } from "../../state/polls/results.js" */

/**
 * @param {Agenda} agenda
 * @param {boolean} inCall polls are opened in the call, and results are deleted outside it
 */
export const agendaView = (agenda, inCall) => h("div", { class: "stack tight", "data-focus-fallback": "poll-new" },
  box("row", button(t("pollNew"), { id: "poll-new", icon: "add" }, () => editPoll(agenda))),
  box("stack tight", agenda.state.polls.map((poll) => item(agenda, poll, inCall))));

/**
 * @param {Agenda} agenda
 * @param {Poll} poll
 * @param {boolean} inCall
 */
function item(agenda, poll, inCall) {
  const { id, question, kind, state, opened } = poll, draft = state === "draft";
  /** @type {(label: string, look: string, run: () => unknown) => import("../../../../web/page/ui/elements.js").View} */
  const action = (label, look, run) => actionButton(agenda.feedback, label, {
    key: `${label} ${id}`, class: `${look} small`, "aria-label": t("actionOn", { action: label, name: question }),
  }, run);
  async function open() {
    if (kind === "quick") await agenda.open(poll);
    else chooseElectorate(agenda, poll, await agenda.readVoters());
  }
  async function remove() {
    const agreed = draft || await confirmed(t("pollDeleteQuestion"), t("pollDeleteHint"), t("delete"));
    if (agreed) await agenda.remove(poll);
  }
  return h("div", { key: keyOf(poll), class: "part stack tight" },
    heading("h3", question),
    hint(`${t(`poll_${kind}`)} · ${opened ? formatDateTime(opened) : t("pollPrepared")}`),
    state === "closed" && resultView(agenda, poll),
    state === "closing" && hint(t("voteCounting")),
    box("row",
      draft && inCall && action(t("pollOpen"), "open primary", open),
      draft && action(t("pollEdit"), "edit plain", () => editPoll(agenda, poll)),
      state === "open" && action(t("pollClose"), "tonal", () => agenda.close(poll)),
      state !== "open" && (draft || !inCall) && action(t("delete"), "delete plain caution", remove)));
}
