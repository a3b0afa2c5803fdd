// @ts-check
// The result of a poll or a vote.
import { number, t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { box, hint } from "../../../../web/page/ui/widgets.js";
import { choicesOf, listsOf, turnoutOf } from "../../state/polls/results.js";

/** @import { Agenda } from "../../state/polls/agenda.js" */
/** @import { Poll } from "../../state/polls/results.js" */

/** @param {Poll} poll */
export function tally(poll) {
  const counts = poll.counts ?? [], max = Math.max(1, counts.reduce((sum, n) => sum + n, 0));
  return h("ul", { class: "stack tight", role: "list" }, choicesOf(poll).map((choice, i) =>
    h("li", { class: "tally" },
      h("bdi", {}, choice), h("strong", {}, number(counts[i] ?? 0, 0)),
      h("meter", { max, value: counts[i] ?? 0, "aria-hidden": true }))));
}

/**
 * @param {Agenda} agenda
 * @param {Poll} poll a closed one
 * @param {string[]} [receipts] the user's own
 */
export const resultView = (agenda, poll, receipts = []) =>
  box("stack tight", tally(poll), hint(turnoutOf(poll)), poll.kind !== "quick" && lists(agenda, poll, receipts));

/**
 * The published lists of a vote, which load when the user opens them.
 * @param {Agenda} agenda
 * @param {Poll} vote
 * @param {string[]} receipts
 */
function lists(agenda, vote, receipts) {
  const loaded = agenda.state.lists.get(vote.id);
  return h("details", { class: "lists", ontoggle: ({ target }) => target.open && agenda.loadLists(vote) },
    h("summary", {}, t("voteLists")),
    memo("lists", [loaded, ...receipts], () =>
      h("div", { class: "stack tight listing", tabindex: 0, role: "group", "aria-label": t("voteLists") },
        loaded?.error && hint(loaded.error),
        loaded?.poll && listsOf(loaded.poll, receipts).map(({ title, entries }) => [
          h("strong", {}, title),
          h("ul", { role: "list" }, entries.map(([action, name]) => h("li", {}, t("actionOn", { action, name })))),
        ]))));
}
