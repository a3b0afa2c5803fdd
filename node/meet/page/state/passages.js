// @ts-check
// How a host corrects a transcript: each edit returns the fields that it changes; see passagefields.js.
import { passageID, wordsOf } from "./passagefields.js";

/** @import { Draft, Passage, Voice, Words } from "./passagefields.js" */

/**
 * @typedef {object} Edit
 * @property {import("../../../web/page/state/drafts.js").Fields} fields none if the edit is not possible
 * @property {string} [current] the ID of the passage on which the host continues
 */

/** The server allows 256 and 4,096 bytes, and a character can take three. */
export const NAME_LENGTH = 85, TEXT_LENGTH = 1365;
/** In seconds. Subtitles are spread over a passage's duration, so they would be out of step after a longer pause. */
const MERGE_PAUSE_LIMIT = 10;
/** An ordinary pace of speech, in characters per second. */
const SPEECH_RATE = 15;
/** The limits of an inserted passage's duration, in seconds. */
const MIN_DURATION = 1, MAX_DURATION = 30;

/** @type {(seconds: number) => number} The server stores whole milliseconds. */
const rounded = (seconds) => Math.round(1000 * seconds) / 1000;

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
 * @param {string} id
 * @returns {{position: number, passage: Passage, next: Passage | undefined}}
 */
export function find({ passages }, id) {
  const position = passages.findIndex((passage) => passage.id === id);
  return { position, passage: passages[position], next: passages[position + 1] };
}

/**
 * @param {Passage} passage
 * @param {Partial<Words>} changes
 */
const change = (passage, changes) => ({ [`words ${passage.id}`]: wordsOf({ ...passage, ...changes }) });

/**
 * The new passage becomes the current one.
 * @param {Draft} draft
 * @param {number} position
 * @param {Words & {start: number, voice: number}} passage
 * @returns {Edit}
 */
function add({ passages, voices }, position, passage) {
  const { start, voice } = passage;
  const [below, above] = [passages[position - 1], passages[position]].map((p) => (p?.start === start ? p.rank : NaN));
  const rank = [(below + above) / 2, below + 1, above - 1].find(Number.isFinite) ?? 0, id = passageID(start, rank);
  return { current: id, fields: { [`words ${id}`]: wordsOf(passage), [`speaker ${id}`]: voices[voice].key } };
}

/** @type {(draft: Draft, voice: number, name: string) => Edit} */
export const rename = ({ voices }, voice, name) => ({ fields: { [voices[voice].field]: name } });

/** @type {(draft: Draft, id: string, voice: number) => Edit} */
export const reassign = ({ voices }, id, voice) => ({ fields: { [`speaker ${id}`]: voices[voice].key } });

/**
 * Gives a passage to the voice with a name, which it adds if there is none.
 * @param {Draft} draft
 * @param {string} id
 * @param {string} name
 * @returns {Edit}
 */
export function reassignByName(draft, id, name) {
  const known = draft.voices.findIndex((voice) => nameOf(voice) === nameOf({ name }));
  if (known >= 0) return reassign(draft, id, known);
  const taken = new Set(draft.voices.map((voice) => voice.key));
  let key = `+ ${name}`;
  while (taken.has(key)) key = `+${key}`; // of a voice that was added with this name, and then renamed
  return { fields: { [`speaker ${id}`]: key } };
}

/**
 * @param {Draft} draft
 * @param {string} id
 * @param {string} text
 * @returns {Edit}
 */
export function setText(draft, id, text) {
  const { passage, next } = find(draft, id), { start, end, estimated } = passage;
  const pause = (next?.start ?? Infinity) - start;
  const duration = Math.max(MIN_DURATION, Math.min(text.length / SPEECH_RATE, MAX_DURATION));
  // Without a pause to fit in, the words were said at the same time as the next passage.
  const estimate = rounded(start + (pause >= MIN_DURATION ? Math.min(duration, pause) : duration));
  return { fields: change(passage, { text, end: estimated ? estimate : end }) };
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
 * @param {string} id
 * @param {number} offset
 * @returns {Edit}
 */
export function split(draft, id, offset) {
  const { position, passage } = find(draft, id), { start, end, voice } = passage;
  const [head, tail] = halvesOf(passage, offset);
  if (!head || !tail) return { fields: {} };
  const share = head.length / (head.length + tail.length);
  const time = Math.max(start, Math.min(end, rounded(start + (end - start) * share)));
  let later = position + 1;
  while (draft.passages[later]?.start < time) later++; // another participant can speak during the first half
  const source = passage.index === undefined ? passage.source : id;
  const { current, fields } = add(draft, later, { start: time, end, voice, text: tail, source });
  return { current, fields: { ...change(passage, { end: time, text: head, estimated: undefined }), ...fields } };
}

/** @type {(first: Passage, second: Passage) => string} */
const joined = (first, second) => `${first.text.trim()} ${second.text.trim()}`.trim();

/**
 * @param {Draft} draft
 * @param {string} id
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
 * @param {string} id
 * @returns {Edit}
 */
export function merge(draft, id) {
  const { passage, next } = find(draft, id);
  if (!next || mergeRefusal(draft, id)) return { fields: {} };
  const words = { text: joined(passage, next), end: Math.max(passage.end, next.end), estimated: undefined };
  /** @type {Edit["fields"]} */
  const fields = change(passage, { ...words, joined: true }), stored = draft.stored.passages.get(next.id);
  fields[`words ${next.id}`] = stored && { into: id };
  fields[`speaker ${next.id}`] = stored && draft.voices[stored.voice].key;
  for (const [earlier, into] of draft.merged) if (into === next.id) fields[`words ${earlier}`] = { into: id };
  return { current: id, fields };
}

/**
 * Adds an empty passage, which starts when the previous one ends.
 * @param {Draft} draft
 * @param {number} position in the list
 * @param {number} voice
 * @returns {Edit}
 */
export function insert(draft, position, voice) {
  const previous = draft.passages[position - 1], nextStart = draft.passages[position]?.start ?? Infinity;
  const opening = nextStart === Infinity ? 0 : Math.max(0, rounded(nextStart - MIN_DURATION));
  const start = Math.min(previous?.end ?? opening, nextStart);
  return add(draft, position, { start, end: rounded(start + MIN_DURATION), voice, text: "", estimated: true });
}

/**
 * Returns what differs from the stored transcript, as a transcript.Revision.
 * @param {Draft} draft
 */
export function revisionOf({ voices, passages, stored, merged }) {
  const renames = voices.filter(({ name, label, added }) => !added && name !== label)
    .map(({ label, name }) => ({ from: label, to: name }));
  /** @type {object[]} */
  const changes = [...stored.passages.values()].filter(({ id }) => merged.has(id))
    .map(({ index }) => ({ index, merged: true }));
  const insertions = [];
  let before = 0;
  for (const { id, source, start, end, voice, text } of passages) {
    const { name } = voices[voice], old = stored.passages.get(id);
    if (old?.index === undefined) {
      const origin = stored.passages.get(source ?? "");
      if (text.trim()) insertions.push({ before, source: origin?.index, start, end, name, text });
      continue;
    }
    const differs = name !== voices[old.voice].name || text !== old.text || end !== old.end;
    if (differs) changes.push({ index: old.index, end, name, text });
    before = old.index + 1;
  }
  return { renames, changes, insertions };
}
