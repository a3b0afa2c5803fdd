// @ts-check
// A transcript while a host corrects it: its voices, its passages and their times. It does not change the page.
import { speakerOf } from "./timeline.js";

/** @import { Segment } from "./timeline.js" */

/**
 * @typedef {object} Voice voices with the same name become one speaker when the transcript is saved
 * @property {string} name
 * @property {string} label its name when the editor opened, or when the host added it
 *
 * @typedef {object} Passage
 * @property {number} start in seconds, like end
 * @property {number} end
 * @property {Voice} voice
 * @property {string} text
 * @property {boolean} [missing] it was a gap
 * @property {number} [index] of the stored segment that it replaces
 * @property {number} [source] the index of the stored segment from which it was split
 * @property {boolean} [estimated] it was inserted, so its duration follows its text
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
 * Returns a name as the server stores it.
 * @param {Voice} voice
 */
export const nameOf = ({ name }) => name.trim().replace(/\s+/g, " ");

/** Keeps its passages in the order of their start times. */
export class Passages {
  #stored;
  /** @type {Map<string, Voice>} by label */
  #storedVoices = new Map();
  /** @type {number[]} the indexes of the stored segments that were merged into others */
  #merged = [];

  /** @param {Segment[]} segments */
  constructor(segments) {
    this.#stored = segments.map((segment, index) => {
      const { start, end, text, missing } = segment, label = speakerOf(segment);
      const voice = this.#storedVoices.get(label) ?? { label, name: label };
      this.#storedVoices.set(label, voice);
      return { index, start, end, text, missing, voice };
    });
    /** @type {Passage[]} */
    this.list = this.#stored.map((passage) => ({ ...passage }));
    this.voices = [...this.#storedVoices.values()];
  }

  /**
   * Returns the voice with a name, which it adds if there is none.
   * @param {string} name
   */
  voiceNamed(name) {
    const added = { label: name, name }, known = this.voices.find((voice) => nameOf(voice) === nameOf(added));
    if (!known) this.voices.push(added);
    return known ?? added;
  }

  /**
   * Returns the passages from which a voice can be recognised, the longest first.
   * @param {Voice} voice
   */
  samplesOf(voice) {
    return this.list.filter((p) => p.voice === voice && p.text.trim()).sort((a, b) => b.text.length - a.text.length);
  }

  /**
   * @param {Passage} passage
   * @returns {Passage | undefined}
   */
  after(passage) { return this.list[this.list.indexOf(passage) + 1]; }

  /**
   * @param {Passage} passage
   * @param {string} text
   */
  setText(passage, text) {
    passage.text = text;
    if (!passage.estimated) return;
    const pause = (this.after(passage)?.start ?? Infinity) - passage.start;
    const duration = Math.max(MIN_DURATION, Math.min(text.length / SPEECH_RATE, MAX_DURATION));
    // Without a pause to fit in, the words were said at the same time as the next passage.
    passage.end = passage.start + (pause >= MIN_DURATION ? Math.min(duration, pause) : duration);
  }

  /**
   * Divides a passage's time in proportion to its text.
   * @param {Passage} passage
   * @param {number} offset in its text
   * @returns {Passage | undefined} the second half, unless one half would have no words
   */
  split(passage, offset) {
    const { start, end, voice, text } = passage, head = text.slice(0, offset).trim(), tail = text.slice(offset).trim();
    if (!head || !tail) return undefined;
    const time = Math.min(end, start + (end - start) * (head.length / (head.length + tail.length)));
    const rest = { start: time, end, voice, text: tail, source: passage.index ?? passage.source };
    Object.assign(passage, { end: time, text: head, estimated: false });
    let position = this.list.indexOf(passage) + 1;
    while (this.list[position]?.start < time) position++; // another participant can speak during the first half
    this.list.splice(position, 0, rest);
    return rest;
  }

  /**
   * Appends the next passage to this one, which keeps its voice.
   * @param {Passage} passage
   * @returns {"last" | "gap" | "pause" | "length" | undefined} why it cannot
   */
  merge(passage) {
    const next = this.after(passage);
    if (!next) return "last";
    const text = `${passage.text.trim()} ${next.text.trim()}`.trim();
    if ([passage, next].some((p) => p.missing && !p.text.trim())) return "gap";
    if (next.start - passage.end > MERGE_PAUSE_LIMIT) return "pause";
    if (text.length > TEXT_LENGTH) return "length";
    Object.assign(passage, { text, end: Math.max(passage.end, next.end), estimated: false });
    this.list.splice(this.list.indexOf(next), 1);
    if (next.index !== undefined) this.#merged.push(next.index);
    return undefined;
  }

  /**
   * Adds an empty passage, which starts when the previous one ends.
   * @param {number} position in the list
   * @param {Voice} voice
   */
  insert(position, voice) {
    const previous = this.list[position - 1], nextStart = this.list[position]?.start ?? Infinity;
    const opening = nextStart === Infinity ? 0 : Math.max(0, nextStart - MIN_DURATION);
    const start = Math.min(previous?.end ?? opening, nextStart);
    /** @type {Passage} */
    const passage = { start, end: start + MIN_DURATION, voice, text: "", estimated: true };
    this.list.splice(position, 0, passage);
    return passage;
  }

  /** Returns what differs from the stored transcript, as a transcript.Revision. */
  revision() {
    const renames = [...this.#storedVoices.values()].filter(({ name, label }) => name !== label)
      .map(({ label, name }) => ({ from: label, to: name }));
    /** @type {object[]} */
    const changes = this.#merged.map((index) => ({ index, merged: true })), insertions = [];
    let before = 0;
    for (const { index, source, start, end, voice: { name }, text } of this.list) {
      if (index === undefined) {
        if (text.trim()) insertions.push({ before, source, start, end, name, text });
        continue;
      }
      const old = this.#stored[index];
      if (name !== old.voice.name || text !== old.text || end !== old.end) changes.push({ index, end, name, text });
      before = index + 1;
    }
    return { renames, changes, insertions };
  }
}
