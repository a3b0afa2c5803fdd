// @ts-check
// The chair's two ways to end a running poll.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { confirmed, openDialog, pendingList } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea } from "../../../../web/page/ui/widgets.js";
import { cancelPoll, closePoll, latestOf, refresh } from "../../state/polls/agenda.js";
import { missingBallots, recordAndClose } from "../../state/polls/closing.js";
import { ticked } from "../../state/polls/recorder.js";
import { randomText } from "../../state/random.js";

/** @import { Poll } from "../../state/polls/results.js" */
/** @import { AgendaLoop } from "./context.js" */

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll
 * @param {Feedback} feedback
 * @param {string} prefix of the buttons' IDs
 */
export const endButtons = (loop, poll, feedback, prefix) => [
  actionButton(feedback, t("pollClose"), { id: `${prefix}-close`, class: "tonal" }, () => close(loop, poll)),
  actionButton(feedback, t("pollCancel"), { id: `${prefix}-cancel`, class: "plain caution small" },
    () => cancel(loop, poll)),
];

/** @type {(loop: AgendaLoop, poll: Poll) => string[]} */
const pendingNow = ({ state }, poll) => missingBallots(state, latestOf(state, poll));

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll
 */
async function close(loop, poll) {
  const pending = () => pendingNow(loop, poll);
  if (pending().length > 0) await loop.perform(refresh); // the turnout on screen can be seconds old
  if (pending().length === 0) return loop.perform(closePoll, poll);
  if (poll.kind === "secret") return warnOfEarlyClose(loop, poll);
  const n = ticked(loop.state, latestOf(loop.state, poll)).length;
  const verb = n > 0 ? t("voteRecordAndClose", { n }) : t("voteCloseAnyway");
  const agreed = await confirmed(t("voteCloseQuestion"), t("voteCloseHint"), verb, pending);
  return agreed ? loop.perform(recordAndClose, poll, randomText()) : undefined;
}

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll
 */
async function cancel(loop, poll) {
  const pending = () => pendingNow(loop, poll);
  const agreed = await confirmed(t("pollCancelQuestion"), t("pollCancelHint"), t("pollCancel"), pending);
  if (agreed) await loop.perform(cancelPoll, poll);
}

/**
 * The result names those who have voted, so with few of them it shows how they did.
 * @param {AgendaLoop} loop
 * @param {Poll} vote
 */
function warnOfEarlyClose(loop, vote) {
  const feedback = new Feedback();
  openDialog(t("voteEarlyQuestion"), (dialog) => [
    h("div", { id: "consequence", class: "stack" }, h("p", {}, t("voteEarlyHint")), pendingList(pendingNow(loop, vote))),
    feedbackArea(feedback),
    box("stack tight",
      button(t("voteKeepOpen"), { id: "early-wait", class: "primary" }, dialog.close),
      actionButton(feedback, t("pollCancel"), { id: "early-cancel" },
        () => loop.perform(cancelPoll, vote).then(dialog.close)),
      actionButton(feedback, t("voteCloseAnyway"), { id: "early-close", class: "caution" },
        () => loop.perform(closePoll, vote).then(dialog.close))),
  ], { role: "alertdialog", "aria-describedby": "consequence" });
}
