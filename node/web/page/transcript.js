// @ts-check
// Reads the node's transcription packets, and joins their segments into paragraphs. It does not change the page.

const STATUS_TOPIC = "maille.transcription";
const STATUS_SIZE_LIMIT = 1024; // bytes; the node sends about 80
const SEGMENT_LENGTH_LIMIT = 2000; // characters; 30 s of speech has about 500
const PARAGRAPH_LENGTH = 400; // characters after which a speaker's next segment starts a paragraph
const PARAGRAPH_LIMIT = 2000; // more than three hours of conversation
const OPEN_PARAGRAPH_LIMIT = 20; // the latest paragraphs, whose segments an agent can still revise
const SUBTITLE_LIMIT = 2; // paragraphs on screen
const SUBTITLE_TIMEOUT = 8000; // ms; enough to read two lines
const REVEAL_LENGTH = 70; // characters of new text that appear immediately; they fit on a phone
const REVEAL_RATE = 0.025; // characters per ms for the rest, a fast reader's pace

/**
 * @typedef {{state: "running" | "slow" | "down" | "stopped", transcript: boolean, minutes: boolean, language?: string}} Status
 * @typedef {{id: string, text: string, language: string}} Segment
 * @typedef {object} Paragraph
 * @property {string} identity
 * @property {string} name
 * @property {string} language
 * @property {Map<string | symbol, string>} segments texts by segment ID
 * @property {string} text
 * @property {number} added characters that the last update added
 * @property {number} started Unix ms
 * @property {number} updated Unix ms
 */

/** @type {Status} */
export const STOPPED = { state: "stopped", transcript: false, minutes: false };

/**
 * Returns the status that a packet announces, or null. Only the node sends packets without a sender.
 * @param {{participantIdentity: string, user?: {topic?: string, payload: Uint8Array}}} packet
 * @returns {Status | null}
 */
export function readStatus({ participantIdentity, user }) {
  if (participantIdentity || user?.topic !== STATUS_TOPIC || user.payload.length > STATUS_SIZE_LIMIT) return null;
  try {
    const { state, transcript, minutes, language } = JSON.parse(new TextDecoder().decode(user.payload));
    if (state === "stopped") return STOPPED;
    // A state from a later release must still show the notice.
    return { state: state === "slow" || state === "down" ? state : "running", transcript: Boolean(transcript), minutes: Boolean(minutes), language };
  } catch {
    return null;
  }
}

/** @param {Paragraph} paragraph */
const revealedAt = ({ updated, added }) => updated + Math.max(0, added - REVEAL_LENGTH) / REVEAL_RATE;

/**
 * Returns the text of a subtitle. A long sentence appears word by word, or its start would scroll away unread.
 * @param {Paragraph} paragraph
 * @param {number} now Unix ms
 * @returns {string}
 */
export function revealed(paragraph, now) {
  const { text } = paragraph, end = text.indexOf(" ", text.length - (revealedAt(paragraph) - now) * REVEAL_RATE);
  return end < 0 ? text : text.slice(0, end);
}

export class Transcript {
  /** @type {Paragraph[]} */
  paragraphs = [];

  /**
   * Adds a segment, or replaces the speaker's earlier one with the same ID.
   * @param {{identity: string, name: string}} speaker
   * @param {Segment} segment
   * @param {number} now Unix ms
   */
  add({ identity, name }, { id, text, language }, now) {
    const words = text.slice(0, SEGMENT_LENGTH_LIMIT).trim();
    if (!words) return;
    const last = this.paragraphs.at(-1);
    const continues = last?.identity === identity && last.text.length < PARAGRAPH_LENGTH && now - last.updated < SUBTITLE_TIMEOUT;
    let paragraph = this.paragraphs.slice(-OPEN_PARAGRAPH_LIMIT).find((p) => p.identity === identity && p.segments.has(id));
    if (continues) paragraph ??= last;
    if (!paragraph) {
      paragraph = { identity, name, language, segments: new Map(), text: "", added: 0, started: now, updated: now };
      if (this.paragraphs.push(paragraph) > PARAGRAPH_LIMIT) this.paragraphs.shift();
    }
    paragraph.segments.set(id || Symbol(), words);
    const joined = [...paragraph.segments.values()].join(" ");
    paragraph.added = joined.length - paragraph.text.length;
    paragraph.text = joined;
    paragraph.updated = now;
  }

  /**
   * Returns the paragraphs to show as subtitles.
   * @param {number} now Unix ms
   * @returns {Paragraph[]}
   */
  subtitles(now) {
    return this.paragraphs.slice(-SUBTITLE_LIMIT).filter((p) => now - revealedAt(p) < SUBTITLE_TIMEOUT);
  }
}
