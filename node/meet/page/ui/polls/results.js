// @ts-check
// The result of a poll or a vote.
import { number, t } from "../../../../web/page/i18n.js";
import { discardDraft } from "../../../../web/page/state/drafts.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { box, button, hint, icon } from "../../../../web/page/ui/widgets.js";
import { listsOf, wantLists } from "../../state/polls/agenda.js";
import { entriesOf } from "../../state/polls/ballots.js";
import { isVerified } from "../../state/polls/polls.js";
import { describeLostTicks, ticksForm } from "../../state/polls/recorder.js";
import { CHOICE_LOOKS, choicesOf, explain, groupsOf, partiesOf } from "../../state/polls/results.js";

/** @import { Poll, Voter } from "../../state/polls/results.js" */
/** @import { AgendaLoop } from "./context.js" */

const SYMBOLS = { adopted: "done", rejected: "close", no_quorum: "warning", cancelled: "minus" };

/** @param {number} share from 0 to 1; a text beside the bar must give the figure */
export const gauge = (share) => h("span", { class: "gauge", style: { "--share": `${100 * share}%` } });

/** @param {Poll} poll */
export function tally(poll) {
  const counts = poll.counts ?? [], total = Math.max(1, counts.reduce((sum, n) => sum + n, 0));
  const formal = poll.kind !== "quick";
  return h("ul", { class: ["tallies", formal && "formal"], role: "list" }, choicesOf(poll).map((choice, i) =>
    h("li", { class: ["tally", formal && CHOICE_LOOKS[i]] },
      h("bdi", {}, choice), h("strong", {}, number(counts[i] ?? 0, 0)), gauge((counts[i] ?? 0) / total))));
}

/** @param {Poll} poll */
export const verdict = ({ outcome }) =>
  outcome && h("p", { class: ["verdict", outcome] }, icon(SYMBOLS[outcome]), t(`decision_${outcome}`));

/** @param {Poll} poll */
export const hasLists = ({ kind, outcome }) => kind !== "quick" && outcome !== "cancelled";

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll a closed one
 */
export const resultView = (loop, poll) => box("stack tight",
  verdict(poll), poll.counts && tally(poll), box("lines reasons", explain(poll).map((line) => hint(line))),
  hasLists(poll) && lists(loop, poll));

/** @param {Voter} voter */
function nameItem(voter) {
  const { name, holder } = partiesOf(voter);
  return h("li", {}, h("bdi", {}, name), voter.recorded && "*",
    holder && [" ", h("small", {}, t("memberProxyTo", { name: holder }))]);
}

/** @param {Poll} vote with its lists */
export const nameLists = (vote) => box("name-lists",
  groupsOf(vote).map(({ look, title, voters }) => h("div", { class: look, style: { "--names": String(voters.length) } },
    h("strong", {}, `${title} (${number(voters.length, 0)})`),
    h("ul", { role: "list" }, voters.map(nameItem)))),
  vote.roll?.some(({ recorded }) => recorded) && hint(`* ${t("voteRecordedNote")}`),
  Boolean(vote.withheld) && hint(t("voteWithheld", { n: vote.withheld })));

/** @param {Poll} vote with its lists */
const receiptList = (vote) => vote.receipts && box("receipts",
  h("strong", {}, t("voteReceipts")),
  h("ul", { role: "list" }, vote.receipts.map(({ code, choice = 0 }) =>
    h("li", {}, h("code", {}, code), " ", choicesOf(vote)[choice]))));

/**
 * The published lists of a vote, which load when the user opens them.
 * @param {AgendaLoop} loop
 * @param {Poll} vote
 */
function lists(loop, vote) {
  const loaded = listsOf(loop.state, vote);
  return h("details", { class: "lists", ontoggle: ({ target }) => target.open && loop.update(wantLists, vote) },
    h("summary", {}, t("voteLists")),
    memo("lists", [loaded], () => box("stack tight listing",
      loaded?.error && hint(loaded.error),
      loaded?.poll && [nameLists(loaded.poll), receiptList(loaded.poll)])));
}

/**
 * Says whether the user's secret ballots are in the count. Their receipts stay folded, because whoever sees one on a
 * shared screen can look up its choice.
 * @param {Readonly<import("../../state/polls/polls.js").PollsState>} state
 * @param {Poll} vote
 */
export function ownReceipts(state, vote) {
  const codes = entriesOf(state, vote).flatMap(({ receipt }) => receipt ?? []), verified = isVerified(state, vote);
  return codes.length > 0 && vote.outcome !== "cancelled" && box("stack tight",
    h("p", { class: ["verification", verified === false && "alert"], role: "status" },
      verified !== undefined && t(verified ? "voteVerified" : "voteAltered")),
    h("details", { class: "own-receipts" },
      h("summary", {}, t("voteOwnReceipts")),
      hint(t("voteOwnReceiptsHint")),
      codes.map((code) => h("p", {}, h("code", {}, code)))));
}

/**
 * Tells the chair of their ticks that can no longer be recorded. It is a live region, so draw it in any case.
 * @param {AgendaLoop} loop
 * @param {Poll} vote
 * @param {boolean} [silent]
 */
export function lostTicks(loop, vote, silent = false) {
  const text = silent ? "" : describeLostTicks(loop.state, vote);
  return h("div", { key: "lost", class: "lost-ticks", role: "alert" }, text && box("alert stack tight",
    h("p", {}, text),
    vote.state === "closed" && box("row",
      button(t("dismiss"), { class: "small", "data-draft": "discard" }, () => loop.update(discardDraft, ticksForm(vote))))));
}
