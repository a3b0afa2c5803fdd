// @ts-check
// The council's board as the dialog that opens a vote of the members.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box } from "../../../../web/page/ui/widgets.js";
import { refreshCouncil, rollOf } from "../../state/council/council.js";
import { warningsOf } from "../../state/council/describe.js";
import { readProposal } from "../../state/polls/electorate.js";
import { startCouncilFor } from "../../state/polls/members.js";
import { isHost } from "../../state/polls/polls.js";
import { openPoll } from "../../state/polls/terms.js";
import { showBoard } from "../council/board.js";
import { askVoters } from "./electorate.js";
import { submitOpening, termsFields, unsavedTerms } from "./terms.js";

/**
 * @param {import("./context.js").Polls} polls
 * @param {import("../../state/polls/terms.js").Opening} opening
 */
export function askMembers(polls, opening) {
  const { loop, context } = polls, { poll } = opening, closed = new AbortController();
  const council = startCouncilFor({ ...context, signal: closed.signal }, loop, opening);
  const open = () => loop.perform(openPoll, opening, rollOf(council.state)).catch(async (err) => {
    await council.perform(refreshCouncil); // it shows who has just left
    throw err;
  });
  async function chooseOthers() {
    await loop.perform(readProposal);
    dialog.close();
    askVoters(polls, opening);
  }
  const dialog = showBoard(council, isHost(loop.state), {
    title: poll.question,
    footer: ({ feedback, close }) => [
      h("p", { id: "vote-warning", role: "status" }, warningsOf(council.state, poll.kind === "secret").join(" ")),
      termsFields(polls, opening, council.state.sitting.rules),
      box("row end",
        unsavedTerms(polls, opening),
        actionButton(feedback, t("voteOtherVoters"), { id: "vote-others", class: "plain" }, chooseOthers),
        actionButton(feedback, t("voteOpen"), { id: "vote-open", class: "primary" },
          () => submitOpening(polls, opening, close, open))),
    ],
  });
  dialog.signal.addEventListener("abort", () => closed.abort());
}
