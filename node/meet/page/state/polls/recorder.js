// @ts-check
// The votes of the members in the room, which the chair or the clerk ticks. They are a draft until they are recorded,
// because a ballot cannot be changed. A tick that was never recorded is compared with the published result.
import { t } from "../../../../web/page/i18n.js";
import { discardDraft, draftArrived, editFields, isChanged, valuesOf } from "../../../../web/page/state/drafts.js";
import { runTask } from "../loop/tasks.js";
import { knownPolls, latestOf, listsOf, refresh, refused, wantLists } from "./agenda.js";
import { choicesOf, keyOf, partiesOf } from "./results.js";

/** @import { Form } from "../../../../web/page/state/drafts.js" */
/** @import { Agenda, AgendaIO } from "./agenda.js" */
/** @import { Poll, Voter } from "./results.js" */

/** Of the drafts' keys, before the vote's. */
const PREFIX = "ticks ";

/**
 * Its fields are the choices, by the ballot's number.
 * @param {Poll} vote
 * @returns {Form}
 */
export const ticksForm = (vote) => ({ key: PREFIX + keyOf(vote), stored: {} });

/** @param {Readonly<Agenda>} state */
export const hasTicks = ({ drafts }) => Object.keys(drafts).some((key) => key.startsWith(PREFIX));

/**
 * @param {Readonly<Agenda>} state
 * @param {Poll} vote
 * @param {Voter} voter
 * @returns {number | undefined}
 */
export const tickOf = ({ drafts }, vote, { number }) => drafts[ticksForm(vote).key]?.edits[number];

/**
 * @param {Poll} vote
 * @param {Voter} voter
 */
export const votesInRoom = ({ kind }, voter) => kind === "roll_call" && Boolean(voter.in_room);

/** @param {Poll} vote */
export const recordable = (vote) =>
  (vote.roll ?? []).filter((voter) => vote.state === "open" && votesInRoom(vote, voter) && !voter.voted);

/**
 * Returns the members whose ticks can still be recorded.
 * @param {Readonly<Agenda>} state
 * @param {Poll} vote
 */
export const ticked = (state, vote) => recordable(vote).filter((voter) => tickOf(state, vote, voter) !== undefined);

/**
 * Ticks a choice, or withdraws it if it is ticked already.
 * @param {Agenda} state
 * @param {Poll} vote
 * @param {Voter} voter
 * @param {number} choice
 */
export function toggleTick(state, vote, voter, choice) {
  editFields(state, ticksForm(vote), { [voter.number]: tickOf(state, vote, voter) === choice ? null : choice });
}

/**
 * Gives one choice to all in the room who have none yet, as after "Who is against? Who abstains?"
 * @param {Agenda} state
 * @param {Poll} vote
 * @param {number} choice
 */
export function tickRest(state, vote, choice) {
  const ticks = recordable(vote).map((voter) => [voter.number, tickOf(state, vote, voter) ?? choice]);
  editFields(state, ticksForm(vote), Object.fromEntries(ticks));
}

/**
 * Sends the ticks. That of a member who has voted meanwhile stays in the draft, so that the result can be checked.
 * @param {Agenda} state
 * @param {Poll} vote
 * @param {string} nonce random
 * @param {(state: Agenda, vote: Poll) => void} [then] follows once they have arrived
 */
export function recordTicks(state, vote, nonce, then = refresh) {
  const ballots = ticked(state, latestOf(state, vote))
    .map((voter) => ({ number: voter.number, choice: tickOf(state, vote, voter) }));
  if (ballots.length === 0) return then(state, vote);
  const send = (/** @type {AgendaIO} */ { client }) => client.post(`/polls/${vote.id}/record`, { ballots, nonce });
  runTask(state, send, (later, /** @type {{already_voted: number[]}} */ { already_voted: already }) => {
    const arrived = ballots.filter(({ number }) => !already.includes(number));
    draftArrived(later, ticksForm(vote).key, Object.fromEntries(arrived.map(({ number, choice }) => [number, choice])));
    markRecorded(later, vote, arrived.map(({ number }) => number));
    then(later, vote);
  }, refused);
}

/**
 * Without this, the board would offer these members again until the next response.
 * @param {Agenda} state
 * @param {Poll} vote
 * @param {number[]} numbers of ballots
 */
function markRecorded(state, vote, numbers) {
  const { current } = state;
  if (!current?.roll || keyOf(current) !== keyOf(vote)) return;
  const roll = current.roll.map((v) => (numbers.includes(v.number) ? { ...v, voted: true, recorded: true } : v));
  state.current = { ...current, roll };
}

/**
 * Returns the members whose ticks differ from a closed vote's result. It is empty until the lists have arrived.
 * @param {Readonly<Agenda>} state
 * @param {Poll} vote
 */
const uncounted = (state, vote) => (listsOf(state, vote)?.poll?.roll ?? [])
  .filter((voter) => ![undefined, voter.choice].includes(tickOf(state, vote, voter)));

/**
 * Says which of the user's ticks can no longer be recorded, or returns "".
 * @param {Readonly<Agenda>} state
 * @param {Poll} vote
 */
export function describeLostTicks(state, vote) {
  const ticks = valuesOf(state, ticksForm(vote)), closed = vote.state === "closed";
  const lost = closed ? uncounted(state, vote) : (vote.roll ?? []).filter((v) => v.voted && v.number in ticks);
  const names = lost.map((v) => `${partiesOf(v).name} (${choicesOf(vote)[ticks[v.number]]})`).join(", ");
  return names && t(closed ? "voteTicksLost" : "voteRecordedAlready", { names });
}

/**
 * The reconciler that drops the ticks of a vote that has ended, unless they differ from its result.
 * @param {Agenda} state
 */
export function settleTicks(state) {
  for (const vote of knownPolls(state)) {
    if (vote.state !== "closed" || !isChanged(state, ticksForm(vote))) continue;
    const cancelled = vote.outcome === "cancelled";
    if (!cancelled) wantLists(state, vote);
    if (cancelled || (listsOf(state, vote)?.poll && !uncounted(state, vote).length)) discardDraft(state, ticksForm(vote));
  }
}
