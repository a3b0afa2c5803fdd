// @ts-check
// The notes about private messages that wait to be sent. They are batched and paced: in an encrypted meeting they share
// the rate limit of the key agreement, which a flood of messages must not use up.
import { NOTE_ID_LIMIT, fitsInNote } from "../client/chatnote.js";
import { emit, isDue } from "./effects.js";

/** @import { Note, Peer } from "../client/chatnote.js" */
/** @import { CallState } from "./call.js" */

/** @typedef {{to: Peer, note: Note}} Queued */

/** In ms. Nodes forward twice that rate. */
const NOTE_INTERVAL = 200;
/** In addressees. What is dropped is asked for again. */
const QUEUE_LIMIT = 200;

/**
 * @param {CallState} state
 * @param {Peer} to
 * @param {keyof Note} kind
 * @param {string} id of a message
 */
export function queueNote({ chat }, { identity, key }, kind, id) {
  const waiting = chat.notes.find(({ to }) => to.identity === identity && to.key === key);
  const note = waiting?.note ?? { received: [], retracted: [], erased: [] };
  const full = waiting ? Object.values(note).flat().length >= NOTE_ID_LIMIT : chat.notes.length >= QUEUE_LIMIT;
  if (full || !fitsInNote(id) || note[kind].includes(id)) return;
  const entry = { to: { identity, key }, note: { ...note, [kind]: [...note[kind], id] } };
  chat.notes = waiting ? chat.notes.map((other) => (other === waiting ? entry : other)) : [...chat.notes, entry];
}

/** @param {CallState} state */
export function reconcileNotes(state) {
  const { chat, room } = state;
  while (chat.notes.length && !room.recovering && isDue(state, chat.notedAt + NOTE_INTERVAL)) {
    emit(state, { type: "note", ...chat.notes[0] });
    chat.notes = chat.notes.slice(1);
    chat.notedAt = state.now;
  }
}
