// @ts-check
// The participant list: its search, its order, and whose actions are shown.
import { inAudience } from "../client/participant.js";
import { language } from "../i18n.js";
import { roomDeviceOf, seatingMarks } from "./companion.js";
import { emit } from "./effects.js";
import { marksOf } from "./names.js";
import { onlyListens } from "./permissions.js";

/** @import { Participant } from "../client/participant.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} People
 * @property {string} query
 * @property {string} expanded the identity of the participant whose actions are shown, or ""
 * @property {Participant[]} found in order; only up to date while the panel is open
 */

/** @returns {People} */
export const initialPeople = () => ({ query: "", expanded: "", found: [] });

/** @param {string} text */
const withoutAccents = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

/**
 * Returns the participants whose name or role contains every word of the query, ignoring case and accents. The user
 * comes first, then raised hands in order, then hosts, then the others by name. Of those, companions follow the
 * participant whose device has their audio, and are also found by that name.
 * @param {Pick<CallState["room"], "participants" | "self">} room
 * @param {string} query
 */
export function search({ participants, self }, query) {
  const words = withoutAccents(query).split(/\s+/).filter(Boolean);
  const { compare } = new Intl.Collator(language, { numeric: true });
  /** @param {Participant} p */
  const rank = (p) => (p === self ? 0 : p.hand ? 1 : p.role ? 2 : 3);
  const seating = seatingMarks({ participants });
  return [...participants.values()]
    .filter((p) => words.every((word) =>
      withoutAccents(`${p.shortName} ${marksOf(p)} ${seating.get(p.identity) ?? ""}`).includes(word)))
    .map((p) => {
      const device = rank(p) === 3 ? roomDeviceOf({ participants }, p.companion) : undefined;
      return { p, leader: device ?? p, rank: device?.role ? 2 : rank(p) };
    })
    .sort((a, b) => a.rank - b.rank || a.p.hand - b.p.hand || compare(a.leader.shortName, b.leader.shortName)
      || compare(a.leader.identity, b.leader.identity) || Number(a.p !== a.leader) - Number(b.p !== b.leader)
      || compare(a.p.shortName, b.p.shortName))
    .map(({ p }) => p);
}

/**
 * Returns in which of their three lists a webinar's hosts see a participant.
 * @param {Participant} participant
 */
export const listOf = (participant) => (!onlyListens(participant) ? "stage" : participant.hand ? "hands" : "audience");

/**
 * @param {CallState} state
 * @param {string} query
 */
export function setQuery({ people }, query) {
  people.query = query;
}

/**
 * @param {CallState} state
 * @param {string} identity
 */
export function toggleActions({ people }, identity) {
  people.expanded = people.expanded === identity ? "" : identity;
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcilePeople(state, before) {
  const { room, people, panel, stage } = state, open = panel === "people";
  const outdated = before.panel !== panel || before.room.participants !== room.participants
    || before.people.query !== people.query;
  if (open && outdated) people.found = search(room, people.query);
  if ((open || stage.seating.page > 0) && room.short && !inAudience(room.self)) emit(state, { type: "listAll" });
}
