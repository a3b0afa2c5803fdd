// @ts-check
// The screen on which hosts prepare groups and polls, and get the results.
import { planCard } from "./groups/plancard.js";
import { pollsCard } from "./polls/pollscard.js";
import { hostScreen } from "./ui/hostscreen.js";
import { showScreen } from "./ui/shell.js";
import { box, embed } from "./widgets.js";

/** @param {import("./state/context.js").MeetingContext} context */
export async function showActivities(context) {
  const cards = await Promise.all([planCard(context), pollsCard(context)]);
  if (context.signal.aborted) return;
  const columns = box("columns activity", ...cards);
  showScreen(() => hostScreen("activities", context, embed(columns)));
}
