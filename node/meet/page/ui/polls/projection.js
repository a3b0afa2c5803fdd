// @ts-check
// A result for a projector or a shared screen. It has nothing that only its viewer may know.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { box, button, hint } from "../../../../web/page/ui/widgets.js";
import { listsOf, wantLists } from "../../state/polls/agenda.js";
import { explain } from "../../state/polls/results.js";
import { fitText, openWideDialog } from "../widedialog.js";
import { hasLists, nameLists, tally, verdict } from "./results.js";

/** @import { Poll } from "../../state/polls/results.js" */
/** @import { AgendaLoop } from "./context.js" */

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll a closed one
 */
export const projectButton = (loop, poll) => button(t("pollProject"), {
  class: "project small", icon: "expand",
  "aria-label": t("actionOn", { action: t("pollProject"), name: poll.question }),
}, () => openWideDialog(poll.question, "projection", () => ({ body: projectedResult(loop, poll) }), "hall"));

/**
 * Returns the lists as a webinar's audience gets them.
 * @param {Poll} poll with its lists
 * @returns {Poll}
 */
function forAudience(poll) {
  const { roll = [], not_taking_part: others = [] } = poll, known = roll.filter(({ hidden }) => !hidden);
  const withheld = [...roll, ...others].filter(({ hidden }) => hidden).length;
  return withheld ? { ...poll, roll: known, withheld, absent: [], not_taking_part: [] } : poll;
}

/**
 * @param {AgendaLoop} loop
 * @param {Poll} poll a closed one
 */
export function projectedResult(loop, poll) {
  const loaded = listsOf(loop.state, poll);
  /** @type {typeof fitText} */
  function connect(element, signal) {
    if (hasLists(poll)) loop.update(wantLists, poll);
    fitText(element, signal);
  }
  return h("div", { key: "result", class: "projected", connect },
    box("headline", verdict(poll), box("stack tight", explain(poll).map((line) => h("p", {}, line)))),
    poll.counts && tally(poll),
    loaded?.error && hint(loaded.error),
    loaded?.poll && nameLists(forAudience(loaded.poll)));
}
