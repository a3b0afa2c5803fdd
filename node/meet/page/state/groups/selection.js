// @ts-check
// The participants whom a host has selected in order to move them.

/** @import { State } from "./groups.js" */

/**
 * @param {State} state
 * @param {string[]} ids
 */
export function select(state, ids) {
  state.selection = ids;
}

/**
 * @param {State} state
 * @param {string} id
 */
export function toggleSelected(state, id) {
  const { selection } = state;
  state.selection = selection.includes(id) ? selection.filter((other) => other !== id) : [...selection, id];
}

/**
 * The host can neither see nor deselect someone who has left.
 * @param {State} state
 * @param {Readonly<State>} before
 */
export function pruneSelection(state, before) {
  const { people, incomplete } = state.overview;
  if (!people || incomplete || people === before.overview.people) return;
  state.selection = state.selection.filter((id) => people.some((person) => person.id === id));
}
