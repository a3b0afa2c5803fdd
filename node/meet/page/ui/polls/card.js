// @ts-check
// The card on which hosts prepare polls before the meeting, and get the results after it.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { saveFile } from "../../../../web/page/ui/download.js";
import { h } from "../../../../web/page/ui/elements.js";
import { box, feedbackArea, heading, hint } from "../../../../web/page/ui/widgets.js";
import { startArchive } from "../../state/polls/archive.js";
import { agendaView } from "./agenda.js";

/**
 * Starts to read the polls, and returns the card's view.
 * @param {import("../../state/context.js").MeetingContext} context
 */
export function startPollsCard(context) {
  const loop = startArchive(context, saveFile), feedback = new Feedback();
  return () => box("card stack",
    heading("h2", t("polls")),
    hint(t("pollsCardHint")),
    h("p", { class: ["alert", !loop.state.error && "quiet"], role: "status" }, loop.state.error),
    feedbackArea(feedback),
    agendaView(loop, feedback));
}
