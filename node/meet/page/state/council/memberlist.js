// @ts-check
// Saves the list of members. The server first asks about doubtful lines, and about members who would lose something.
import { isChanged } from "../../../../web/page/state/drafts.js";
import { fail, saveDraft } from "../loop/tasks.js";
import { refreshCouncil, saveFailed } from "./council.js";
import { listForm } from "./forms.js";

/** @import { Answers, Problem } from "../namelist.js" */
/** @import { CouncilState } from "./council.js" */

/**
 * @typedef {object} Departure a member whom the server does not find in the new list
 * @property {number} member
 * @property {string} name
 * @property {string[]} ties what ends if they leave, such as "casting_vote"
 * @property {string} [likely] the newcomer who resembles them
 *
 * @typedef {{becomes: string, ties: string[]}} Successor the newcomer who is the same person, or "" if they leave
 *
 * @typedef {object} Review
 * @property {Problem[]} problems
 * @property {Departure[]} departures
 * @property {string[]} newcomers the entries of the new list who are not members yet
 * @property {Answers} answers
 * @property {Record<number, Successor>} successors by the ID of the member
 */

/** The server has saved nothing, and state.review says why. */
export class ListRefused extends Error {
  /** @param {Partial<Review>} response */
  constructor({ problems = [], departures = [], newcomers = [] }) {
    super("the list needs answers or corrections");
    this.findings = { problems, departures, newcomers };
  }
}

/**
 * @param {CouncilState} state
 * @param {Answers} answers
 */
export function answerDoubts({ review }, answers) {
  if (review) review.answers = answers;
}

/**
 * @param {CouncilState} state
 * @param {Departure[]} departures
 * @param {string} becomes as in Successor
 */
export function answerDepartures({ review }, departures, becomes) {
  const given = Object.fromEntries(departures.map(({ member, ties }) => [member, { becomes, ties }]));
  if (review) review.successors = { ...review.successors, ...given };
}

/**
 * Forgets the questions and the answers, so that they cannot apply to another list unseen.
 * @param {CouncilState} state
 */
export function forgetReview(state) {
  Object.assign(state, { review: null, unused: [] });
}

/**
 * The action fails with ListRefused if the server has questions.
 * @param {CouncilState} state
 */
export function saveList(state) {
  if (!isChanged(state, listForm(state))) return;
  // saveDraft refuses a draft that started from another list than this version.
  const seen = state.sitting.list_version, { answers = {}, successors = {} } = state.review ?? {};
  saveDraft(state, listForm, async ({ client }, { list }) => {
    const response = await client.post("/council/members", { list, seen, answers, successors });
    if (!response.saved) throw new ListRefused(response);
    return response;
  }, (later, { unused }) => {
    Object.assign(later, { review: null, unused });
    refreshCouncil(later);
  }, (later, err) => {
    if (!(err instanceof ListRefused)) return saveFailed(later, err);
    const asked = new Set(err.findings.departures.map(({ member }) => String(member)));
    const settled = Object.entries(successors).filter(([member]) => !asked.has(member));
    later.review = { ...err.findings, answers, successors: Object.fromEntries(settled) };
    return fail(later, err);
  });
}
