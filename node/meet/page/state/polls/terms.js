// @ts-check
// What the chair decides about a poll when it opens, and the request that opens it.
import { discardDraft, valuesOf } from "../../../../web/page/state/drafts.js";
import { saveDraft } from "../loop/tasks.js";
import { knownPolls, refresh, refused } from "./agenda.js";

/** @import { Form } from "../../../../web/page/state/drafts.js" */
/** @import { Agenda, AgendaIO } from "./agenda.js" */
/** @import { Poll } from "./results.js" */

/**
 * @typedef {object} Place where the chair is
 * @property {boolean} groupsOpen
 * @property {string} group the ID of theirs, or "" in the main room
 *
 * @typedef {{poll: Poll, place: Place}} Opening as the chair saw both when they pressed "Open"
 */

/** @param {Poll} poll */
export const termsKey = ({ id }) => `terms ${id}`;

/** @param {Place} place */
export const placeKey = ({ groupsOpen, group }) => [groupsOpen, group].join();

/**
 * Its fields are audience, majority, and those of electorate.js and members.js. Nothing is stored before the poll
 * opens, so a field only exists once the chair has set it.
 * @param {Opening} opening
 * @returns {Form}
 */
export const termsForm = ({ poll, place }) => ({ key: termsKey(poll), stored: {}, audience: placeKey(place) });

/** @param {Opening} opening */
export const audiencesOf = ({ poll, place }) =>
  ["everyone", ...place.groupsOpen ? ["room"] : [], ...poll.kind === "quick" ? [] : ["voters"]];

/**
 * A poll that is opened in a group stays there, unless the chair says otherwise.
 * @param {Readonly<Agenda>} state
 * @param {Opening} opening
 * @returns {{audience: string, majority: string}} the majority is "" for that of the meeting's rules
 */
export function termsOf(state, opening) {
  const { audience, majority = "" } = valuesOf(state, termsForm(opening));
  const proposed = opening.place.group ? "room" : "everyone";
  return { audience: audiencesOf(opening).includes(audience) ? audience : proposed, majority };
}

/**
 * The server refuses if another host has changed the poll's wording.
 * @param {Agenda} state
 * @param {Opening} opening
 * @param {object} [roll] the part of the request that says who may vote
 */
export function openPoll(state, opening, roll) {
  const { id, kind, question, choices = [] } = opening.poll;
  const body = { ...roll, ...termsOf(state, opening), seen: { kind, question, choices } };
  const send = (/** @type {AgendaIO} */ { client }) => client.post(`/polls/${id}/open`, body);
  saveDraft(state, () => termsForm(opening), send, refresh, refused);
}

/**
 * The reconciler that drops the terms of a poll that another chair has opened.
 * @param {Agenda} state
 */
export function dropOpenedTerms(state) {
  for (const poll of knownPolls(state)) {
    if (poll.opened) discardDraft(state, { key: termsKey(poll) });
  }
}
