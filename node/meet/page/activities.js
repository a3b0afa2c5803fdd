// @ts-check
// The screen on which hosts prepare groups and polls, and get the results.
import { t } from "../../web/page/i18n.js";
import { titleOf } from "./format.js";
import { planCard } from "./groups/plancard.js";
import { pollsCard } from "./polls/pollscard.js";
import { meetingHeader } from "./settings.js";
import { box } from "./widgets.js";

/** @param {import("./main.js").MeetingContext} context */
export async function showActivities(context) {
  const cards = await Promise.all([planCard(context), pollsCard(context)]);
  if (context.signal.aborted) return;
  const title = `${t("activities")} – ${titleOf(context.meeting)}`;
  context.shell.show("activities", title, meetingHeader(context), box("columns activity", ...cards));
}
