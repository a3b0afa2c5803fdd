// @ts-check
// A transcript while a host corrects it: its voices, its passages and their times, and the transitions that edit them.
import { speakerOf } from "./timeline.js";

/**
 * @typedef {object} Voice voices with the same name become one speaker when the transcript is saved
 * @property {string} name
 * @property {string} label its name when the editor opened, or when the host added it
 * @property {boolean} [added]
 *
 * @typedef {object} Passage
 * @property {number} id
 * @property {number} start in seconds, like end
 * @property {number} end
 * @property {number} voice its index
 * @property {string} text
 * @property {boolean} [missing] it was a gap
 * @property {number} [index] of the stored segment that it replaces
 * @property {number} [source] the index of the stored segment from which it was split
 * @property {boolean} [estimated] it was inserted, so its duration follows its text
 *
 * @typedef {object} Draft
 * @property {Voice[]} voices
 * @property {Passage[]} passages in the order of their start times
 * @property {Passage[]} stored
 * @property {number[]} merged the indexes of the stored segments that were merged into others
 * @property {number} current the ID of the passage that the host works on
 * @property {number} nextID
 */

/** The server allows 256 and 4,096 bytes, and a character can take three. */
export const NAME_LENGTH = 85, TEXT_LENGTH = 1365;
/** In seconds. Subtitles are spread over a passage's duration, so they would be out of step after a longer pause. */
const MERGE_PAUSE_LIMIT = 10;
/** An ordinary pace of speech, in characters per second. */
const SPEECH_RATE = 15;
/** The limits of an inserted passage's duration, in seconds. */
const MIN_DURATION = 1, MAX_DURATION = 30;

/**
 * @param {import("./timeline.js").Segment[]} segments
 * @returns {Draft}
 */
export function draftOf(segments) {
  const labels = [...new Set(segments.map(speakerOf))];
  const stored = segments.map((segment, index) => {
    const { start, end, text, missing } = segment;
    return { id: index, index, start, end, text, missing, voice: labels.indexOf(speakerOf(segment)) };
  });
  const voices = labels.map((label) => ({ label, name: label }));
  return { voices, passages: stored, stored, merged: [], current: 0, nextID: stored.length };
}

/**
 * Returns a name as the server stores it.
 * @param {{name: string}} voice
 */
export const nameOf = ({ name }) => name.trim().replace(/\s+/g, " ");

/**
 * Returns another voice with the same name.
 * @param {Voice[]} voices
 * @param {Voice} voice
 */
export const twinOf = (voices, voice) =>
  voices.find((other) => other !== voice && nameOf(voice) && nameOf(other) === nameOf(voice));

/**
 * Returns the passages from which a voice can be recognised, the longest first.
 * @param {Draft} draft
 * @param {number} voice
 */
export const samplesOf = ({ passages }, voice) =>
  passages.filter((p) => p.voice === voice && p.text.trim()).sort((a, b) => b.text.length - a.text.length);

/**
 * @param {Draft} draft
 * @param {number} id
 * @returns {{position: number, passage: Passage, next: Passage | undefined}}
 */
export function find({ passages }, id) {
  const position = passages.findIndex((passage) => passage.id === id);
  return { position, passage: passages[position], next: passages[position + 1] };
}

/**
 * @param {Draft} draft
 * @param {number} id
 * @param {Partial<Passage>} changes
 */
function change(draft, id, changes) {
  const { position, passage } = find(draft, id);
  draft.passages = draft.passages.with(position, { ...passage, ...changes });
}

/**
 * The new passage becomes the current one.
 * @param {Draft} draft
 * @param {number} position
 * @param {Omit<Passage, "id">} passage
 */
function add(draft, position, passage) {
  draft.current = draft.nextID++;
  draft.passages = draft.passages.toSpliced(position, 0, { ...passage, id: draft.current });
}

/**
 * @param {Draft} draft
 * @param {number} voice
 * @param {string} name
 */
export function rename(draft, voice, name) {
  draft.voices = draft.voices.with(voice, { ...draft.voices[voice], name });
}

/**
 * @param {Draft} draft
 * @param {number} id
 * @param {number} voice
 */
export function reassign(draft, id, voice) {
  change(draft, id, { voice });
}

/**
 * Gives a passage to the voice with a name, which it adds if there is none.
 * @param {Draft} draft
 * @param {number} id
 * @param {string} name
 */
export function reassignByName(draft, id, name) {
  const known = draft.voices.findIndex((voice) => nameOf(voice) === nameOf({ name }));
  if (known < 0) draft.voices = [...draft.voices, { label: name, name, added: true }];
  reassign(draft, id, known < 0 ? draft.voices.length - 1 : known);
}

/**
 * @param {Draft} draft
 * @param {number} id
 * @param {string} text
 */
export function setText(draft, id, text) {
  const { passage: { start, end, estimated }, next } = find(draft, id), pause = (next?.start ?? Infinity) - start;
  const duration = Math.max(MIN_DURATION, Math.min(text.length / SPEECH_RATE, MAX_DURATION));
  // Without a pause to fit in, the words were said at the same time as the next passage.
  const estimate = start + (pause >= MIN_DURATION ? Math.min(duration, pause) : duration);
  change(draft, id, { text, end: estimated ? estimate : end });
}

/**
 * Returns the words before and after an offset in a passage's text.
 * @param {Passage} passage
 * @param {number} offset
 */
export const halvesOf = ({ text }, offset) => [text.slice(0, offset).trim(), text.slice(offset).trim()];

/**
 * Divides a passage's time in proportion to its text, unless one half would have no words.
 * @param {Draft} draft
 * @param {number} id
 * @param {number} offset
 */
export function split(draft, id, offset) {
  const { position, passage } = find(draft, id), { start, end, voice } = passage;
  const [head, tail] = halvesOf(passage, offset);
  if (!head || !tail) return;
  const time = Math.min(end, start + (end - start) * (head.length / (head.length + tail.length)));
  change(draft, id, { end: time, text: head, estimated: false });
  let later = position + 1;
  while (draft.passages[later]?.start < time) later++; // another participant can speak during the first half
  add(draft, later, { start: time, end, voice, text: tail, source: passage.index ?? passage.source });
}

/** @type {(first: Passage, second: Passage) => string} */
const joined = (first, second) => `${first.text.trim()} ${second.text.trim()}`.trim();

/**
 * @param {Draft} draft
 * @param {number} id
 * @returns {"last" | "gap" | "pause" | "length" | undefined} why the next passage cannot be appended to this one
 */
export function mergeRefusal(draft, id) {
  const { passage, next } = find(draft, id);
  if (!next) return "last";
  if ([passage, next].some((p) => p.missing && !p.text.trim())) return "gap";
  if (next.start - passage.end > MERGE_PAUSE_LIMIT) return "pause";
  return joined(passage, next).length > TEXT_LENGTH ? "length" : undefined;
}

/**
 * Appends the next passage to this one, which keeps its voice.
 * @param {Draft} draft
 * @param {number} id
 */
export function merge(draft, id) {
  const { position, passage, next } = find(draft, id);
  if (!next || mergeRefusal(draft, id)) return;
  change(draft, id, { text: joined(passage, next), end: Math.max(passage.end, next.end), estimated: false });
  draft.passages = draft.passages.toSpliced(position + 1, 1);
  draft.current = id;
  if (next.index !== undefined) draft.merged = [...draft.merged, next.index];
}

/**
 * Adds an empty passage, which starts when the previous one ends.
 * @param {Draft} draft
 * @param {number} position in the list
 * @param {number} voice
 */
export function insert(draft, position, voice) {
  const previous = draft.passages[position - 1], nextStart = draft.passages[position]?.start ?? Infinity;
  const opening = nextStart === Infinity ? 0 : Math.max(0, nextStart - MIN_DURATION);
  const start = Math.min(previous?.end ?? opening, nextStart);
  add(draft, position, { start, end: start + MIN_DURATION, voice, text: "", estimated: true });
}

/**
 * Returns what differs from the stored transcript, as a transcript.Revision.
 * @param {Draft} draft
 */
export function revisionOf({ voices, passages, stored, merged }) {
  const renames = voices.filter(({ name, label, added }) => !added && name !== label)
    .map(({ label, name }) => ({ from: label, to: name }));
  /** @type {object[]} */
  const changes = merged.map((index) => ({ index, merged: true })), insertions = [];
  let before = 0;
  for (const { index, source, start, end, voice, text } of passages) {
    const { name } = voices[voice];
    if (index === undefined) {
      if (text.trim()) insertions.push({ before, source, start, end, name, text });
      continue;
    }
    const old = stored[index];
    const differs = name !== voices[old.voice].name || text !== old.text || end !== old.end;
    if (differs) changes.push({ index, end, name, text });
    before = index + 1;
  }
  return { renames, changes, insertions };
}
