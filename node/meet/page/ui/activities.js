// @ts-check
// The screen on which hosts prepare members, groups and polls, and get the results.
import { Feedback } from "../../../web/page/state/feedback.js";
import { box } from "../../../web/page/ui/widgets.js";
import { startCouncil } from "../state/council/council.js";
import { councilCard } from "./council/card.js";
import { startPlanCard } from "./groups/plancard.js";
import { hostScreen } from "./hostscreen.js";
import { startPollsCard } from "./polls/card.js";
import { showScreen } from "./shell.js";

/** @param {import("../state/context.js").MeetingContext} context */
export function showActivities(context) {
  const planCard = startPlanCard(context), pollsCard = startPollsCard(context);
  const council = startCouncil(context), councilFeedback = new Feedback();
  showScreen(() => hostScreen("activities", context,
    box("columns activity",
      councilCard(council, councilFeedback),
      planCard(), pollsCard())));
}
