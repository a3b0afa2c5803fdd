// @ts-check
// What the chair sees before a poll opens: who may vote, the majority that it needs, and who will learn of it.
import { t } from "../../../../web/page/i18n.js";
import { isChanged } from "../../../../web/page/state/drafts.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { actionButton, box, button, feedbackArea } from "../../../../web/page/ui/widgets.js";
import { editorForm } from "../../state/polls/draft.js";
import { readProposal } from "../../state/polls/electorate.js";
import { openPoll, termsForm } from "../../state/polls/terms.js";
import { editPoll } from "./editor.js";
import { askVoters } from "./electorate.js";
import { askMembers } from "./members.js";
import { audienceField, placeOf, submitOpening, termsNotice, unsavedTerms } from "./terms.js";

/** @import { Polls } from "./context.js" */

/**
 * A vote in a group is one of those who are there, even if the meeting has members.
 * @param {Polls} polls
 * @param {import("../../state/polls/results.js").Poll} poll
 */
export async function askToOpen(polls, poll) {
  const { loop } = polls, place = placeOf(polls), opening = { poll, place };
  // The wording cannot change once it is open.
  if (isChanged(loop.state, editorForm(loop.state, poll))) return editPoll(loop, poll, t("pollSaveFirst"));
  if (poll.kind === "quick") {
    const hasChoice = place.groupsOpen || isChanged(loop.state, termsForm(opening));
    return hasChoice ? askAudience(polls, opening) : loop.perform(openPoll, opening);
  }
  await loop.perform(readProposal);
  return loop.state.proposal.members && !place.group ? askMembers(polls, opening) : askVoters(polls, opening);
}

/**
 * @param {Polls} polls
 * @param {import("../../state/polls/terms.js").Opening} opening
 */
function askAudience(polls, opening) {
  const feedback = new Feedback(), open = () => polls.loop.perform(openPoll, opening);
  openDialog(opening.poll.question, ({ close }) => [
    audienceField(polls, opening),
    termsNotice(polls, opening),
    feedbackArea(feedback),
    box("row end",
      unsavedTerms(polls, opening),
      button(t("close"), { key: "close" }, close),
      actionButton(feedback, t("pollOpen"), { id: "vote-open", class: "primary" },
        () => submitOpening(polls, opening, close, open))),
  ], { class: "sheet activity", "data-focus-fallback": "vote-audience" });
}
