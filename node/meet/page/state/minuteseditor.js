// @ts-check
// Minutes while a host corrects them.
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";
import { readDocument } from "../client/files.js";
import { entriesOf } from "./evidence.js";
import { Excerpts } from "./excerpts.js";

/** @import { Entry, Minutes } from "./evidence.js" */

/**
 * @typedef {"decisions" | "actions" | "superseded"} Section
 * @typedef {{participants: string, summary: string} & Record<Section, Entry[]>} State one participant on each line
 */

/**
 * @param {State} state
 * @param {Section} section
 * @param {number} index
 * @param {string} text the server removes an entry without any
 */
export function setEntry(state, section, index, text) {
  state[section] = state[section].with(index, { ...state[section][index], text });
}

/**
 * @param {State} state
 * @param {Section} section
 */
export function addEntry(state, section) {
  state[section] = [...state[section], { text: "", time: 0 }];
}

/** @extends {Store<State>} */
export class MinutesEditor extends Store {
  feedback = new Feedback();
  #save;
  #initial;

  /** @param {import("./filecard.js").FileCard} card */
  static async open(card) {
    const { editions } = card.state, minutes = await readDocument(card.context.client, editions.shown);
    const excerpts = new Excerpts(() => card.transcript());
    return new MinutesEditor(minutes, excerpts, (correction) => card.review(editions, "edit", correction));
  }

  /**
   * @param {Minutes} minutes
   * @param {Excerpts} excerpts
   * @param {(correction: object) => Promise<void>} save
   */
  constructor(minutes, excerpts, save) {
    super({ participants: (minutes.participants ?? []).join("\n"), summary: minutes.summary, ...entriesOf(minutes) });
    this.minutes = minutes;
    this.excerpts = excerpts;
    this.#save = save;
    this.#initial = this.state;
  }

  get changed() { return JSON.stringify(this.state) !== JSON.stringify(this.#initial); }

  save() {
    const { summary, participants, decisions, actions, superseded } = this.state;
    /** @param {Entry} entry */
    const timed = ({ text, time }) => ({ text, time });
    return this.#save({
      summary, participants: participants.split("\n"), decisions: decisions.map(timed), actions: actions.map(timed),
      superseded: superseded.map((entry, i) => ({ ...this.minutes.superseded?.[i], ...timed(entry) })),
    });
  }
}
