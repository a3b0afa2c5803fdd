// @ts-check
// Keeps the members who take no part in a vote, as for a conflict of interest, in the draft of its terms.
import { editFields, valuesOf } from "../../../../web/page/state/drafts.js";
import { startCouncil } from "../council/council.js";
import { termsForm } from "./terms.js";

/**
 * Starts the council of the board from which a vote opens.
 * @param {Parameters<typeof startCouncil>[0]} context its signal aborts when the board closes
 * @param {import("../loop/loop.js").ServiceLoop<import("./polls.js").PollsState>} polls
 * @param {import("./terms.js").Opening} opening
 */
export function startCouncilFor(context, polls, opening) {
  const council = startCouncil(context, true), form = termsForm(opening);
  /** @returns {number[]} */
  const kept = () => valuesOf(polls.state, form).notTakingPart ?? [];
  const differs = () => kept().join() !== council.state.notTakingPart.join();
  const showKept = () => differs() && council.update((state) => { state.notTakingPart = kept(); });
  showKept();
  polls.subscribe(showKept); // the user can discard the draft
  council.subscribe(({ notTakingPart: ids }) =>
    differs() && polls.update(editFields, form, { notTakingPart: ids.length ? ids : null }));
  return council;
}
