// @ts-check
// A poll or a vote while a host writes it.
import { dropStoredEdits, valuesOf } from "../../../../web/page/state/drafts.js";
import { codeOf } from "../../client/api.js";
import { saveDraft } from "../loop/tasks.js";
import { latestOf, refresh, refused } from "./agenda.js";

/** @import { Fields, Form } from "../../../../web/page/state/drafts.js" */
/** @import { Agenda, AgendaIO } from "./agenda.js" */
/** @import { Poll } from "./results.js" */

/** As on the server: two lengths in characters, and a number of choices. */
export const QUESTION_LIMIT = 300;
const ANSWER_LIMIT = 100, CHOICE_LIMIT = 9;

/** Of the drafts' keys, before the poll's ID. */
const PREFIX = "poll ";

/** @type {Form} Its choices have one line each. */
const NEW_POLL = { key: "new poll", stored: { kind: "quick", question: "", choices: "" } };

/**
 * @param {Readonly<Agenda>} state
 * @param {Poll} [poll] a prepared one, or none for a new one
 * @returns {Form}
 */
export function editorForm(state, poll) {
  if (!poll) return NEW_POLL;
  const { id, kind, question, choices = [] } = latestOf(state, poll);
  return { key: PREFIX + id, stored: { kind, question, choices: choices.join("\n") } };
}

/**
 * The reconciler that ends an edit once another host has saved the same.
 * @param {Agenda} state
 * @param {Readonly<Agenda>} before
 */
export function settleEdits(state, before) {
  if (state.polls === before.polls) return;
  for (const poll of state.polls) if (PREFIX + poll.id in state.drafts) dropStoredEdits(state, editorForm(state, poll));
}

/**
 * Returns the changes that can no longer be saved, because another host has opened or deleted their poll.
 * @param {Readonly<Agenda>} state
 * @returns {Form[]}
 */
export const strandedEdits = ({ drafts, polls, listed }) => Object.keys(listed ? drafts : {})
  .filter((key) => key.startsWith(PREFIX) && !polls.some(({ id, opened }) => !opened && key === PREFIX + id))
  .map((key) => ({ key, stored: drafts[key].seen }));

/** @param {string} text */
const linesOf = (text) => text.split("\n").map((line) => line.trim()).filter(Boolean);

/** @param {Fields} values of the form */
export function hasValidChoices({ kind, choices }) {
  const lines = linesOf(choices);
  return kind !== "quick"
    || (lines.length >= 2 && lines.length <= CHOICE_LIMIT && lines.every((line) => [...line].length <= ANSWER_LIMIT));
}

/** @param {Fields} fields */
const encode = (fields) => ("choices" in fields ? { ...fields, choices: linesOf(fields.choices) } : fields);

/**
 * @param {Agenda} state
 * @param {string} id random, and the same in a retry
 */
export function createPoll(state, id) {
  const body = { id, ...encode(valuesOf(state, NEW_POLL)) };
  saveDraft(state, () => NEW_POLL, (/** @type {AgendaIO} */ { client }) => client.post("/polls", body), refresh);
}

/**
 * @param {Agenda} state
 * @param {Poll} poll a prepared one
 */
export function changePoll(state, poll) {
  const whole = encode(valuesOf(state, editorForm(state, poll)));
  /** @type {(io: AgendaIO, changes: Fields, seen: Fields) => Promise<unknown>} */
  function send({ client }, changes, seen) {
    const post = (/** @type {Fields} */ fields) => client.post("/polls", { id: poll.id, ...fields, seen: encode(seen) });
    // A node of v1.4.0 only takes a whole poll.
    return post(encode(changes)).catch((err) => (codeOf(err) === "invalid" ? post(whole) : Promise.reject(err)));
  }
  saveDraft(state, (current) => editorForm(current, poll), send, (later) => {
    later.polls = later.polls.map((other) => (other.id === poll.id ? { ...other, ...whole } : other));
    refresh(later);
  }, refused);
}
