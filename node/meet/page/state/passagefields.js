// @ts-check
// A transcript as the fields of a form, so that a draft holds only the corrected passages, and applies to a version
// that another host has saved meanwhile. The fields are:
//
//   "words ID"    a passage's Words, or a Merged
//   "speaker ID"  the key of its voice
//   "name KEY"    a voice's name
//
// No correction moves the start of a passage, so its ID is that start and its rank among those with the same one. A
// voice's key is the ID of its first passage and its label, or plus signs and the label if the host has added it.
import { speakerOf } from "./timeline.js";

/** @import { Fields } from "../../../web/page/state/drafts.js" */

/**
 * @typedef {object} Voice voices with the same name become one speaker when the transcript is saved
 * @property {string} key
 * @property {string} field has its name
 * @property {string} name
 * @property {string} label its stored name, or the one with which the host added it
 * @property {boolean} [added]
 *
 * @typedef {object} Words
 * @property {string} text
 * @property {number} end in seconds
 * @property {string} [source] the ID of the stored passage from which it was split
 * @property {true} [estimated] it was inserted, so its duration follows its text
 * @property {true} [joined] other passages were merged into it
 *
 * @typedef {{into: string}} Merged removes a stored passage, for as long as the draft has the one that got its words
 *
 * @typedef {object} Place
 * @property {string} id
 * @property {number} start in seconds
 * @property {number} rank
 * @property {number} voice its index
 * @property {boolean} [missing] it was a gap
 * @property {number} [index] of the stored segment that it replaces
 *
 * @typedef {Place & Words} Passage
 * @typedef {{voices: Voice[], passages: Map<string, Passage>}} Stored the passages by ID, in order
 *
 * @typedef {object} Draft a transcript with the host's corrections
 * @property {Stored} stored
 * @property {Voice[]} voices the stored ones first
 * @property {Passage[]} passages in the order of their start times
 * @property {Map<string, string>} merged by the ID of a stored passage, that of the one which has its words
 */

/** Speaks the words of a passage that another host has removed, and that this one has kept. */
const UNKNOWN_VOICE = "+ ?";

/** @type {(start: number, rank: number) => string} */
export const passageID = (start, rank) => `${start}_${rank}`;

/**
 * Splits a field into its kind and its subject, or a voice's key into its passage and its label.
 * @param {string} text
 */
export const partsOf = (text) => [text.slice(0, text.indexOf(" ")), text.slice(text.indexOf(" ") + 1)];

/** @param {string} id of a passage */
export function placeOf(id) {
  const [start, rank] = id.split("_").map(Number);
  return { id, start, rank };
}

/**
 * Fields are compared in JSON, so their properties have one order.
 * @param {Words} words
 * @returns {Words}
 */
export const wordsOf = ({ text, end, source, estimated, joined }) => ({ text, end, source, estimated, joined });

/** @param {string} key */
function voiceOf(key) {
  const [, label] = partsOf(key);
  return { key, field: `name ${key}`, label, name: label };
}

/**
 * @param {import("./timeline.js").Segment[]} segments in the order of their start times
 * @returns {Stored}
 */
export function storedOf(segments) {
  /** @type {Stored} */
  const stored = { voices: [], passages: new Map() };
  let rank = 0;
  segments.forEach((segment, index) => {
    const { start, end, text, missing } = segment, label = speakerOf(segment);
    rank = segments[index - 1]?.start === start ? rank + 1 : 0;
    const id = passageID(start, rank), known = stored.voices.findIndex((other) => other.label === label);
    const voice = known >= 0 ? known : stored.voices.push(voiceOf(`${id} ${label}`)) - 1;
    stored.passages.set(id, { id, index, start, rank, end, text, missing, voice });
  });
  return stored;
}

/**
 * Returns the index of a stored voice, or -1. One that another host has renamed still has its first passage.
 * @param {Stored} stored
 * @param {string} key
 */
function findStoredVoice({ voices, passages }, key) {
  if (key.startsWith("+")) return -1;
  const [first, label] = partsOf(key), named = voices.findIndex((voice) => voice.label === label);
  return named >= 0 ? named : passages.get(first)?.voice ?? -1;
}

/**
 * Returns the stored values of the form.
 * @param {Stored} stored
 * @param {Fields} edits may name voices by their keys in an earlier version
 */
export function fieldsOf(stored, edits) {
  /** @type {Fields} */
  const fields = {};
  for (const passage of stored.passages.values()) {
    fields[`words ${passage.id}`] = wordsOf(passage);
    fields[`speaker ${passage.id}`] = stored.voices[passage.voice].key;
  }
  for (const field of [...stored.voices.map((voice) => voice.field), ...Object.keys(edits)]) {
    const [kind, key] = partsOf(field);
    if (kind === "name") fields[field] = stored.voices[findStoredVoice(stored, key)]?.label;
  }
  return fields;
}

/**
 * @param {Stored} stored
 * @param {Fields} edits
 * @returns {Draft}
 */
export function draftOf(stored, edits) {
  const voices = [...stored.voices], merged = new Map(), edited = new Set();
  /** @param {string} key of a voice that is added if there is none */
  function indexOf(key) {
    const found = Math.max(findStoredVoice(stored, key), voices.findIndex((voice) => voice.key === key));
    return found >= 0 ? found : voices.push({ ...voiceOf(key), added: true }) - 1;
  }
  for (const [field, value] of Object.entries(edits)) {
    const [kind, subject] = partsOf(field), voice = kind === "name" ? indexOf(subject) : -1;
    if (voice >= 0) voices[voice] = { ...voices[voice], field, name: value };
    else edited.add(subject);
  }
  const passages = [...stored.passages.values()].filter(({ id }) => !edited.has(id));
  for (const id of edited) {
    const old = stored.passages.get(id), speaker = edits[`speaker ${id}`];
    const { into, ...words } = edits[`words ${id}`] ?? {};
    if (into && edits[`words ${into}`]) {
      if (old) merged.set(id, into);
    } else if (old || "text" in words) {
      const voice = old && !speaker ? old.voice : indexOf(speaker ?? UNKNOWN_VOICE);
      passages.push({ ...old ?? placeOf(id), ...words, voice });
    }
  }
  return { stored, voices, merged, passages: passages.sort((a, b) => a.start - b.start || a.rank - b.rank) };
}
