// @ts-check
// What the chair sees before a poll opens: who may vote, the majority that it needs, and who will learn of it.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea, field, hint, select } from "../../../../web/page/ui/widgets.js";
import { refreshCouncil, rollOf } from "../../state/council/council.js";
import { warningsOf } from "../../state/council/describe.js";
import { Electorate } from "../../state/polls/electorate.js";
import { Terms } from "../../state/polls/terms.js";
import { openBoard } from "../council/board.js";
import { majorityField } from "../council/rules.js";
import { openWideDialog } from "../widedialog.js";
import { electorateForm } from "./electorate.js";

/** @import { Voters } from "../../state/polls/electorate.js" */
/** @import { Polls } from "../../state/polls/polls.js" */
/** @import { Poll } from "../../state/polls/results.js" */

/**
 * A vote in a group is one of those who are there, even if the meeting has members.
 * @param {Polls} polls
 * @param {Poll} poll
 */
export async function askToOpen(polls, poll) {
  const { agenda } = polls, place = polls.place();
  if (poll.kind === "quick" && !place.groupsOpen) return agenda.open(poll);
  const terms = new Terms(poll, place);
  if (poll.kind === "quick") return askAudience(polls, poll, terms);
  const voters = await agenda.readVoters();
  const ofMembers = voters.members && !place.inGroup;
  return ofMembers ? askMembers(polls, poll, terms) : askVoters(polls, poll, terms, voters);
}

/** @param {Terms} terms */
function audienceField(terms) {
  const label = (/** @type {string} */ audience) =>
    t(audience === "everyone" && terms.place.groupsOpen ? "audienceAllRooms" : `audience_${audience}`);
  return field(t("voteAudience"), select({
    id: "vote-audience", value: terms.state.audience, onchange: ({ target }) => terms.set({ audience: target.value }),
  }, terms.audiences.map((value) => ({ value, label: label(value) }))));
}

/**
 * @param {Poll} poll
 * @param {Terms} terms
 * @param {{majority: string}} rules
 */
const termsFields = (poll, terms, rules) => box("terms",
  hint([`${t(`poll_${poll.kind}`)}. ${t(`poll_${poll.kind}_hint`)}`, terms.place.webinar && t("voteWebinarHint")]
    .filter(Boolean).join(" ")),
  majorityField("vote-majority", terms.state.majority || rules.majority, (majority) => terms.set({ majority })),
  audienceField(terms));

/**
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Terms} terms
 */
function askAudience({ agenda }, poll, terms) {
  const feedback = new Feedback();
  openDialog(poll.question, ({ close }) => [
    audienceField(terms),
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close),
      actionButton(feedback, t("pollOpen"), { id: "vote-open", class: "primary" },
        () => agenda.open(poll, terms.state).then(close))),
  ], { class: "sheet activity" });
}

/**
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Terms} terms
 */
function askMembers(polls, poll, terms) {
  const { agenda } = polls;
  /** @type {(council: import("../../state/council/council.js").Council, close: () => void) => Promise<void>} */
  const open = (council, close) => agenda.open(poll, { ...rollOf(council.state), ...terms.state }).then(close, async (err) => {
    await council.perform(refreshCouncil); // it shows who has just left
    throw err;
  });
  /** @param {() => void} close */
  async function chooseOthers(close) {
    const voters = await agenda.readVoters();
    close();
    askVoters(polls, poll, terms, voters);
  }
  openBoard(agenda.context, polls.isHost, {
    title: poll.question,
    footer: ({ council, feedback, close }) => [
      h("p", { id: "vote-warning", role: "status" }, warningsOf(council.state, poll.kind === "secret").join(" ")),
      termsFields(poll, terms, council.state.sitting.rules),
      box("row end",
        actionButton(feedback, t("voteOtherVoters"), { id: "vote-others", class: "plain" }, () => chooseOthers(close)),
        actionButton(feedback, t("voteOpen"), { id: "vote-open", class: "primary" }, () => open(council, close))),
    ],
  });
}

/**
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Terms} terms
 * @param {Voters} proposal
 */
function askVoters({ agenda }, poll, terms, proposal) {
  const electorate = new Electorate(proposal), feedback = new Feedback();
  const open = () => agenda.open(poll, { ...electorate.request, ...terms.state }).then(dialog.close);
  const dialog = openWideDialog(poll.question, "electorate", () => {
    const { voters, proxies } = electorate.state;
    return {
      body: electorateForm(electorate, proposal.missing, feedback, open),
      footer: [
        termsFields(poll, terms, proposal.rules),
        box("row end",
          h("p", { id: "vote-total", role: "status" }, t("voteBallots", { n: voters.length + proxies.length })),
          button(t("voteOpen"), {
            id: "vote-open", class: "primary", form: "voters", "aria-disabled": feedback.isRunning("vote-open") || null,
          })),
      ],
    };
  });
}
