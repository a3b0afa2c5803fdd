// @ts-check
// Reads the status of the node's transcription, and joins its segments into paragraphs.

/** Intl throws for a malformed code. */
const LANGUAGE_CODE = /^[a-z]{2,3}$/;
/** Whisper, which has the most, has 100. */
const LANGUAGE_LIMIT = 200;
/** In characters. 30 s of speech has about 500. */
const SEGMENT_LENGTH_LIMIT = 2000;
/** In characters, after which a speaker's next segment starts a paragraph. */
const PARAGRAPH_LENGTH = 400;
/** More than three hours of conversation. */
const PARAGRAPH_LIMIT = 2000;
/** The latest paragraphs, whose segments an agent can still revise. */
const OPEN_PARAGRAPH_LIMIT = 20;
/** In ms without text, which end a paragraph. */
const PARAGRAPH_PAUSE = 8000;

/**
 * @typedef {object} Status
 * @property {"running" | "slow" | "down" | "stopped"} state
 * @property {boolean} transcript
 * @property {boolean} minutes
 * @property {string} [language]
 * @property {string[]} [languages] those of the speech server, if they are known
 * @property {boolean} [roomMicrophones] it separates the speakers of a shared microphone
 *
 * @typedef {{id: string, text: string, language: string}} Segment
 *
 * @typedef {object} Paragraph
 * @property {number} id
 * @property {string} identity
 * @property {string} name
 * @property {string} language
 * @property {{id: string, text: string}[]} segments
 * @property {string} text
 * @property {boolean} [displayed] it has been a subtitle, and may have scrolled away
 * @property {number} started on the node's clock, in Unix ms
 * @property {number} updated in ms
 */

/** @type {Status} */
export const STOPPED = { state: "stopped", transcript: false, minutes: false };

/**
 * @param {Record<string, any>} notice the JSON that the node sends
 * @returns {Status}
 */
export function readStatus({ state, transcript, minutes, language, languages, room_microphones: roomMicrophones }) {
  if (state === "stopped") return STOPPED;
  const codes = Array.isArray(languages) ? languages.slice(0, LANGUAGE_LIMIT) : undefined;
  return {
    // A later release's state must still show the notice.
    state: state === "slow" || state === "down" ? state : "running",
    transcript: Boolean(transcript), minutes: Boolean(minutes), roomMicrophones: Boolean(roomMicrophones), language,
    languages: codes?.filter((code) => LANGUAGE_CODE.test(code)),
  };
}

/**
 * The node sends an utterance in parts, whose IDs end in _1, _2 and so on.
 * @param {string} id
 */
const previousPart = (id) => id.replace(/_(\d+)$/, (_, n) => `_${n - 1}`);

/** @type {(paragraph: Paragraph, id: string) => boolean} */
const contains = ({ segments }, id) => id !== "" && segments.some((segment) => segment.id === id);

/**
 * Returns the paragraphs with another segment, which replaces the speaker's earlier one with the same ID.
 * @param {Paragraph[]} paragraphs
 * @param {{identity: string, name: string}} speaker
 * @param {Segment} segment
 * @param {{now: number, serverTime: number}} clock
 * @returns {Paragraph[]}
 */
export function withSegment(paragraphs, { identity, name }, { id, text, language }, { now, serverTime }) {
  const added = { id, text: text.slice(0, SEGMENT_LENGTH_LIMIT).trim() };
  if (!added.text) return paragraphs;
  const last = paragraphs.at(-1), open = paragraphs.slice(-OPEN_PARAGRAPH_LIMIT).filter((p) => p.identity === identity);
  const continues = last?.identity === identity && last.text.length < PARAGRAPH_LENGTH
    && now - last.updated < PARAGRAPH_PAUSE;
  const known = open.find((p) => contains(p, id))
    ?? open.find((p) => contains(p, previousPart(id)) && !p.displayed && p.text.length < SEGMENT_LENGTH_LIMIT)
    ?? (continues ? last : undefined);
  if (!known) {
    const paragraph = { id: (last?.id ?? 0) + 1, identity, name, language, started: serverTime, updated: now };
    return [...paragraphs, { ...paragraph, segments: [added], text: added.text }].slice(-PARAGRAPH_LIMIT);
  }
  const segments = contains(known, id) ? known.segments.map((segment) => (segment.id === id ? added : segment))
    : [...known.segments, added];
  const revised = { ...known, segments, text: segments.map((segment) => segment.text).join(" "), updated: now };
  return paragraphs.map((paragraph) => (paragraph === known ? revised : paragraph));
}
