// @ts-check
// The chair's two ways to end a running poll.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { confirmed, openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea } from "../../../../web/page/ui/widgets.js";

/** @import { Agenda } from "../../state/polls/agenda.js" */
/** @import { Poll } from "../../state/polls/results.js" */

/**
 * @param {Agenda} agenda
 * @param {Poll} poll
 * @param {Feedback} feedback
 * @param {string} prefix of the buttons' IDs
 */
export function endButtons(agenda, poll, feedback, prefix) {
  async function close() {
    const incomplete = await agenda.closeIfSafe(poll);
    if (incomplete) warnOfEarlyClose(agenda, incomplete);
  }
  async function cancel() {
    const agreed = await confirmed(t("pollCancelQuestion"), t("pollCancelHint"), t("pollCancel"));
    if (agreed) await agenda.cancel(poll);
  }
  return [
    actionButton(feedback, t("pollClose"), { id: `${prefix}-close`, class: "tonal" }, close),
    actionButton(feedback, t("pollCancel"), { id: `${prefix}-cancel`, class: "plain caution small" }, cancel),
  ];
}

/**
 * The result names those who have voted, so with few of them it shows how they did.
 * @param {Agenda} agenda
 * @param {Poll} vote
 */
function warnOfEarlyClose(agenda, vote) {
  const feedback = new Feedback();
  openDialog(t("voteEarlyQuestion"), ({ close }) => [
    h("p", { id: "consequence" }, t("voteEarlyHint", { n: vote.turnout, electorate: vote.electorate })),
    feedbackArea(feedback),
    box("stack tight",
      button(t("voteKeepOpen"), { id: "early-wait", class: "primary" }, close),
      actionButton(feedback, t("pollCancel"), { id: "early-cancel" }, () => agenda.cancel(vote).then(close)),
      actionButton(feedback, t("voteCloseAnyway"), { id: "early-close", class: "caution" },
        () => agenda.close(vote).then(close))),
  ], { role: "alertdialog", "aria-describedby": "consequence" });
}
