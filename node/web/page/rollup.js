// @ts-check
// Decides when subtitles scroll. A line only leaves the screen once it could be read, so new text may have to wait.
import { Transcript } from "./transcript.js";

const MS_PER_CHARACTER = 40; // a fast reader's pace, and faster than speech
const MIN_DISPLAY = 1500; // ms
const CLEAR_TIMEOUT = 6000; // ms after everything could be read
const HURRY_LINES = 8; // waiting lines from which MIN_DISPLAY has to do
const PARAGRAPH_LIMIT = 20; // older ones are only in the transcript panel

export class RollUp extends Transcript {
  /** Lines of the first paragraph that have scrolled away. Its name stays, and covers the top row. */
  offset = 0;
  #readerBusyUntil = 0;
  /** @type {WeakMap<object, {characters: number, lines: {shownAt: number, readAt: number}[]}>} what has been on screen */
  #progress = new WeakMap();

  /**
   * Scrolls as far as the reader allows.
   * @param {number[]} lineCounts of each paragraph's text, without the line of its name
   * @param {number} rows that fit on screen, at least 2
   * @param {number} now Unix ms
   */
  advance(lineCounts, rows, now) {
    const counts = [...lineCounts];
    while (counts.length) {
      this.#expose(counts, rows, now);
      const waiting = counts.reduce((sum, n) => sum + n + 1, 0) - this.offset - rows;
      const top = this.#progress.get(this.paragraphs[0])?.lines[this.offset];
      const read = !top || (now >= top.shownAt + MIN_DISPLAY && (now >= top.readAt || waiting > HURRY_LINES));
      if (waiting <= 0 && now >= this.#readerBusyUntil + CLEAR_TIMEOUT) return this.skipTo(now);
      if (this.offset < counts[0] && counts.length <= PARAGRAPH_LIMIT && (waiting <= 0 || !read)) return;
      if (waiting > HURRY_LINES) this.#readerBusyUntil = now;
      if (++this.offset >= counts[0]) {
        this.offset = 0;
        this.paragraphs.shift();
        counts.shift();
      }
    }
  }

  /**
   * Drops the paragraphs that have not changed since a time.
   * @param {number} time Unix ms
   */
  skipTo(time) {
    this.paragraphs = this.paragraphs.filter((p) => p.updated > time);
    this.#progress = new WeakMap();
    this.offset = 0;
  }

  /**
   * Notes when the text that has come into view will have been read.
   * @param {number[]} counts
   * @param {number} rows
   * @param {number} now
   */
  #expose(counts, rows, now) {
    let room = this.offset + rows;
    for (const [i, paragraph] of this.paragraphs.entries()) {
      const visible = Math.min(counts[i], room - 1);
      if (visible <= 0) return;
      room -= counts[i] + 1;
      const progress = this.#progress.get(paragraph) ?? { characters: 0, lines: [] };
      this.#progress.set(paragraph, progress);
      paragraph.displayed = true;
      const added = paragraph.text.length * (visible / counts[i]) - progress.characters;
      // Words that were appended may have gone into the last line so far.
      const grew = added > 0 && paragraph.updated > (progress.lines.at(-1)?.shownAt ?? Infinity);
      const first = Math.min(progress.lines.length, visible) - Number(grew);
      for (let line = first; line < visible; line++) {
        this.#readerBusyUntil = Math.max(this.#readerBusyUntil, now) + (Math.max(0, added) / (visible - first)) * MS_PER_CHARACTER;
        progress.lines[line] = { shownAt: now, readAt: this.#readerBusyUntil };
      }
      progress.characters += Math.max(0, added);
    }
  }
}
