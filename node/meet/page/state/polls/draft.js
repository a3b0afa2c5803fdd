// @ts-check
// A poll or a vote while a host writes it.
import { Store } from "../../../../web/page/state/store.js";
import { randomText } from "../random.js";

/** @import { Poll } from "./results.js" */

/** As on the server: two lengths in characters, and a number of choices. */
export const QUESTION_LIMIT = 300;
const ANSWER_LIMIT = 100, CHOICE_LIMIT = 9;

/** @typedef {Pick<Poll, "id" | "kind" | "question"> & {choices: string}} State with one choice on each line */

/** @extends {Store<State>} */
export class Draft extends Store {
  /** @param {Partial<Poll>} [poll] to change */
  constructor({ id = randomText(), kind = "quick", question = "", choices = [] } = {}) {
    super({ id, kind, question, choices: choices.join("\n") });
  }

  /** The body of the request that saves it, or undefined if the choices of a quick poll are invalid. */
  get request() {
    const { kind, choices } = this.state;
    if (kind !== "quick") return { ...this.state, choices: [] };
    const lines = choices.split("\n").map((line) => line.trim()).filter(Boolean);
    const fit = lines.length >= 2 && lines.length <= CHOICE_LIMIT && lines.every((l) => [...l].length <= ANSWER_LIMIT);
    return fit ? { ...this.state, choices: lines } : undefined;
  }
}
