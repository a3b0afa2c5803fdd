// @ts-check
// The screen on which hosts prepare members, groups and polls, and get the results.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { saveFile } from "../../../web/page/ui/download.js";
import { actionButton, box, feedbackArea, heading, hint } from "../../../web/page/ui/widgets.js";
import { startCouncil } from "../state/council/council.js";
import { PollArchive } from "../state/polls/archive.js";
import { councilCard } from "./council/card.js";
import { startPlanCard } from "./groups/plancard.js";
import { hostScreen } from "./hostscreen.js";
import { agendaView } from "./polls/agenda.js";
import { showScreen } from "./shell.js";

/** @param {import("../state/context.js").MeetingContext} context */
export async function showActivities(context) {
  const planCard = startPlanCard(context), archive = new PollArchive(context);
  const council = startCouncil(context), councilFeedback = new Feedback();
  await archive.load();
  if (context.signal.aborted) return;
  showScreen(() => hostScreen("activities", context,
    box("columns activity",
      councilCard(council, councilFeedback),
      planCard(), pollsCard(archive))));
}

/** @param {PollArchive} archive */
function pollsCard(archive) {
  const { agenda } = archive, name = t("polls");
  /** @param {"odt" | "csv"} extension */
  function download(extension) {
    const format = extension.toUpperCase();
    return actionButton(agenda.feedback, format, {
      id: `polls-${extension}`, class: "small", icon: "download", "aria-label": t("downloadAs", { name, format }),
    }, async () => saveFile(await archive.file(extension)));
  }
  return box("card stack",
    box("row spread", heading("h2", name), archive.closed.length > 0 && box("row", download("odt"), download("csv"))),
    hint(t("pollsCardHint")),
    feedbackArea(agenda.feedback),
    agendaView(agenda));
}
