// @ts-check
// Reads the node's transcription packets, and joins their segments into paragraphs. It does not change the page.

const STATUS_TOPIC = "maille.transcription";
const STATUS_SIZE_LIMIT = 1024; // bytes; the node sends about 80, and 5 for each language
const LANGUAGE_CODE = /^[a-z]{2,3}$/; // Intl throws for a malformed one
const SEGMENT_LENGTH_LIMIT = 2000; // characters; 30 s of speech has about 500
const PARAGRAPH_LENGTH = 400; // characters after which a speaker's next segment starts a paragraph
const PARAGRAPH_LIMIT = 2000; // more than three hours of conversation
const OPEN_PARAGRAPH_LIMIT = 20; // the latest paragraphs, whose segments an agent can still revise
const PARAGRAPH_PAUSE = 8000; // ms without text that end a paragraph

/**
 * @typedef {object} Status
 * @property {"running" | "slow" | "down" | "stopped"} state
 * @property {boolean} transcript
 * @property {boolean} minutes
 * @property {string} [language]
 * @property {string[]} [languages] those of the speech server, if they are known
 * @property {boolean} [roomMicrophones] it separates the speakers of a shared microphone
 */

/**
 * @typedef {{id: string, text: string, language: string}} Segment
 * @typedef {object} Paragraph
 * @property {string} identity
 * @property {string} name
 * @property {string} language
 * @property {Map<string | symbol, string>} segments texts by segment ID
 * @property {string} text
 * @property {boolean} [displayed] it has been a subtitle, and may have scrolled away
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
    const notice = JSON.parse(new TextDecoder().decode(user.payload)), { state, languages } = notice;
    if (state === "stopped") return STOPPED;
    // A state from a later release must still show the notice.
    return {
      state: state === "slow" || state === "down" ? state : "running",
      transcript: Boolean(notice.transcript), minutes: Boolean(notice.minutes), language: notice.language,
      languages: Array.isArray(languages) ? languages.filter((code) => LANGUAGE_CODE.test(code)) : undefined,
      roomMicrophones: Boolean(notice.room_microphones),
    };
  } catch {
    return null;
  }
}

/**
 * The node sends an utterance in parts, whose IDs end in _1, _2 and so on.
 * @param {string} id
 */
const previousPart = (id) => id.replace(/_(\d+)$/, (_, n) => `_${n - 1}`);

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
    const continues = last?.identity === identity && last.text.length < PARAGRAPH_LENGTH && now - last.updated < PARAGRAPH_PAUSE;
    const open = this.paragraphs.slice(-OPEN_PARAGRAPH_LIMIT).filter((p) => p.identity === identity);
    let paragraph = open.find((p) => p.segments.has(id));
    paragraph ??= open.find((p) => p.segments.has(previousPart(id)) && !p.displayed && p.text.length < SEGMENT_LENGTH_LIMIT);
    if (continues) paragraph ??= last;
    if (!paragraph) {
      paragraph = { identity, name, language, segments: new Map(), text: "", started: now, updated: now };
      if (this.paragraphs.push(paragraph) > PARAGRAPH_LIMIT) this.paragraphs.shift();
    }
    paragraph.segments.set(id || Symbol(), words);
    paragraph.text = [...paragraph.segments.values()].join(" ");
    paragraph.updated = now;
  }
}
