// @ts-check
// Searches the newest text of a transcript, ignoring case and accents.
import { documentOf } from "./documents.js";
import { playableOf } from "./playback.js";
import { locate } from "./timeline.js";

/** @import { Files } from "./files.js" */
/** @import { Segment, Transcript } from "./timeline.js" */

/**
 * @typedef {{segment: number, from: number, to: number}} Hit the index of a segment, and offsets in its text
 *
 * @typedef {object} Search
 * @property {string} query
 * @property {number} current the index of a hit
 * @property {Hit[]} hits
 * @property {Transcript} [transcript] in which the hits were found
 */

/** @type {Record<string, string>} What Unicode does not decompose, and users type in another way. */
const SPELLINGS = { "œ": "oe", "æ": "ae", "ß": "ss", "ø": "o", "ł": "l", "ς": "σ", "’": "'", "‘": "'" };
const SPELLED = new RegExp(`[${Object.keys(SPELLINGS).join("")}]`, "g");

/** @param {string} text */
const fold = (text) =>
  text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase().replace(SPELLED, (letter) => SPELLINGS[letter]);

/**
 * Returns the range in a text of each code unit of its folded form. An accent belongs to its letter.
 * @param {string} text
 * @returns {[number, number][]}
 */
const rangesOf = (text) => [...text.matchAll(/\P{M}\p{M}*/gu)].flatMap(({ 0: letter, index }) =>
  Array(letter < "\x80" && letter.length === 1 ? 1 : fold(letter).length).fill([index, index + letter.length]));

/**
 * @param {Segment[]} segments
 * @param {string} query
 * @returns {Hit[]} in the order of the text, without overlaps
 */
export function hitsOf(segments, query) {
  const wanted = fold(query).trim().replace(/\s+/g, " ");
  if (!wanted) return [];
  return segments.flatMap(({ text }, segment) => {
    const folded = fold(text), hits = /** @type {Hit[]} */ ([]);
    if (!folded.includes(wanted)) return hits;
    const ranges = rangesOf(text);
    for (let at = folded.indexOf(wanted); at >= 0; at = folded.indexOf(wanted, at + wanted.length)) {
      const from = ranges[at][0], to = ranges[at + wanted.length - 1][1];
      if (from >= (hits.at(-1)?.to ?? 0)) hits.push({ segment, from, to }); // "s" is twice in "ß"
    }
    return hits;
  });
}

/**
 * @param {Files} state
 * @param {string} id of the original transcript
 * @param {string} query
 */
export function setQuery(state, id, query) {
  state.searches[id] = { query, current: 0, hits: [] };
}

/**
 * Goes to the next or the previous hit, and from the last one to the first.
 * @param {Files} state
 * @param {string} id of the original transcript
 * @param {1 | -1} step
 */
export function moveHit(state, id, step) {
  const search = state.searches[id], count = search?.hits.length;
  if (count) state.searches[id] = { ...search, current: (search.current + step + count) % count };
}

/**
 * Searches after the query or the transcript has changed.
 * @param {Files} state
 */
export function findHits(state) {
  for (const { original: { id }, shown } of state.calls.flatMap(({ texts }) => texts)) {
    const search = state.searches[id], transcript = search && documentOf(state, shown).content;
    if (!transcript || transcript === search.transcript) continue;
    const hits = hitsOf(transcript.segments ?? [], search.query);
    state.searches[id] = { ...search, transcript, hits, current: search.current < hits.length ? search.current : 0 };
  }
}

/**
 * Returns the segment of the current hit, and its place in a recording if one has it.
 * @param {Readonly<Files>} state
 * @param {string} id of the original transcript
 */
export function currentHit(state, id) {
  const { transcript, hits = [], current = 0 } = state.searches[id] ?? {};
  const segment = transcript?.segments?.[hits[current]?.segment];
  return transcript && segment && { segment, place: locate(transcript, segment, playableOf(state)) };
}
