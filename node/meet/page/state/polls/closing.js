// @ts-check
// What is still pending when the chair closes a vote.
import { t } from "../../../../web/page/i18n.js";
import { closePoll } from "./agenda.js";
import { recordTicks, ticked, votesInRoom } from "./recorder.js";
import { labelOf, turnoutOf } from "./results.js";

/** @import { Agenda } from "./agenda.js" */
/** @import { Poll, Voter } from "./results.js" */

/** More names would push a dialog's buttons off a phone's screen. The board has all of them. */
const NAME_LIMIT = 10;

/**
 * @param {string} key of a text
 * @param {Voter[]} voters
 */
function sentenceAbout(key, voters) {
  const n = voters.length, shown = voters.slice(0, NAME_LIMIT).map(labelOf).join(" · ");
  return n > 0 ? [t(key, { n, names: n > NAME_LIMIT ? `${shown} …` : shown })] : [];
}

/**
 * Says which ballots a vote lacks. It names who has yet to vote, which a secret vote's result publishes too.
 * @param {Readonly<Agenda>} state
 * @param {Poll} vote
 * @returns {string[]} is empty if it lacks none
 */
export function missingBallots(state, vote) {
  const { roll = [], turnout, electorate = 0 } = vote;
  if (vote.state !== "open" || turnout >= electorate) return [];
  const ticks = ticked(state, vote), awaited = roll.filter((voter) => !voter.voted && !ticks.includes(voter));
  return [
    turnoutOf(vote),
    ...sentenceAbout("votePendingTicks", ticks),
    ...sentenceAbout("votePendingInRoom", awaited.filter((voter) => votesInRoom(vote, voter))),
    ...sentenceAbout("votePendingVoters", awaited.filter((voter) => !votesInRoom(vote, voter))),
  ];
}

/**
 * Closes a vote once the user's ticks have arrived. It stays open if they cannot be recorded.
 * @param {Agenda} state
 * @param {Poll} vote
 * @param {string} nonce random
 */
export const recordAndClose = (state, vote, nonce) => recordTicks(state, vote, nonce, closePoll);
