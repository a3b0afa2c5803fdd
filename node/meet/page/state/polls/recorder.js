// @ts-check
// The votes of the members in the room, while the chair or the clerk notes them. Nothing is sent before they confirm,
// because a ballot cannot be changed.
import { Store } from "../../../../web/page/state/store.js";
import { randomText } from "../random.js";

/** @import { Poll, Voter } from "./results.js" */

/**
 * @param {Poll} vote
 * @param {Voter} voter
 */
export const isRecordable = ({ kind, state }, voter) =>
  kind === "roll_call" && state === "open" && Boolean(voter.in_room) && !voter.voted;

/**
 * @typedef {object} State
 * @property {ReadonlyMap<number, number>} choices by the ballot's number
 */

/** @extends {Store<State>} */
export class Recorder extends Store {
  /** Makes a repeated request the same ballots. */
  #nonce = randomText();

  constructor() {
    super({ choices: new Map() });
  }

  /**
   * Notes a choice, or withdraws it if it is noted already.
   * @param {Voter} voter
   * @param {number} choice
   */
  toggle({ number }, choice) {
    const choices = new Map(this.state.choices);
    if (choices.get(number) === choice) choices.delete(number);
    else choices.set(number, choice);
    this.set({ choices });
  }

  /**
   * Gives one choice to all in the room who have none yet, as after "Who is against? Who abstains?"
   * @param {Poll} vote
   * @param {number} choice
   */
  fill(vote, choice) {
    const open = (vote.roll ?? []).filter((voter) => isRecordable(vote, voter));
    this.set({ choices: new Map(open.map(({ number }) => [number, this.state.choices.get(number) ?? choice])) });
  }

  /**
   * Leaves out those who have voted by themselves meanwhile.
   * @param {Poll} vote
   */
  request(vote) {
    const ballots = (vote.roll ?? []).flatMap((voter) => {
      const { number } = voter, choice = this.state.choices.get(number);
      return choice !== undefined && isRecordable(vote, voter) ? { number, choice } : [];
    });
    return { ballots, nonce: this.#nonce };
  }
}
