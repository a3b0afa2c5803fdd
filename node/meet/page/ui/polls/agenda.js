// @ts-check
// The list of prepared polls and earlier results. Participants only get the results.
import { t } from "../../../../web/page/i18n.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, heading, hint } from "../../../../web/page/ui/widgets.js";
import { formatDateTime } from "../../state/format.js";
import { keyOf } from "../../state/polls/results.js";
import { openBoard } from "../council/board.js";
import { editPoll } from "./editor.js";
import { endButtons } from "./ending.js";
import { askToOpen } from "./opening.js";
import { projectButton } from "./projection.js";
import { ownReceipts, resultView } from "./results.js";

/** @import { Agenda } from "../../state/polls/agenda.js" */
/** @import { Polls } from "../../state/polls/polls.js" */
/** @import { Poll } from "../../state/polls/results.js" */

/**
 * @param {Agenda} agenda
 * @param {Polls} [polls] in a call. Polls are opened there, and results are deleted outside it.
 */
export const agendaView = (agenda, polls) => h("div", { class: "stack tight", "data-focus-fallback": "poll-new" },
  (polls?.moderates ?? true) && box("row",
    button(t("pollNew"), { id: "poll-new", icon: "add" }, () => editPoll(agenda)),
    polls && actionButton(agenda.feedback, t("council"), { id: "council-open", icon: "people" },
      () => openBoard(agenda.context, polls.isHost))),
  box("stack tight", agenda.state.polls.map((poll) => item(agenda, poll, polls))));

/**
 * @param {Agenda} agenda
 * @param {Poll} poll
 * @param {Polls} [polls]
 */
function item(agenda, poll, polls) {
  const { id, question, kind, state, opened } = poll, draft = state === "draft", closed = state === "closed";
  /** @type {(label: string, look: string, run: () => unknown) => import("../../../../web/page/ui/elements.js").View} */
  const action = (label, look, run) => actionButton(agenda.feedback, label, {
    key: `${label} ${id}`, class: `${look} small`, "aria-label": t("actionOn", { action: label, name: question }),
  }, run);
  async function remove() {
    const agreed = draft || await confirmed(t("pollDeleteQuestion"), t("pollDeleteHint"), t("delete"));
    if (agreed) await agenda.remove(poll);
  }
  return h("div", { key: keyOf(poll), class: "part stack tight" },
    heading("h3", question),
    hint(`${t(`poll_${kind}`)} · ${opened ? formatDateTime(opened) : t("pollPrepared")}`),
    closed && resultView(agenda, poll),
    closed && polls && ownReceipts(polls, poll),
    state === "closing" && hint(t("voteCounting")),
    (polls?.moderates ?? true) && box("row",
      draft && polls && action(t("pollOpen"), "open primary", () => askToOpen(polls, poll)),
      draft && action(t("pollEdit"), "edit plain", () => editPoll(agenda, poll)),
      !draft && !closed && endButtons(agenda, poll, agenda.feedback, "poll"),
      closed && projectButton(agenda, poll),
      (draft || (closed && !polls)) && action(t("delete"), "delete plain caution", remove)));
}
