// @ts-check
// Decides when subtitles scroll. A line only leaves the screen once it could be read, so new text may have to wait.

/** @import { Paragraph } from "./transcript.js" */

/**
 * @typedef {{characters: number, lines: {shownAt: number, readAt: number}[]}} Progress what has been on screen
 *
 * @typedef {object} RollUp
 * @property {(Paragraph & {progress?: Progress})[]} paragraphs
 * @property {number} offset the lines of the first paragraph that have scrolled away. Its name stays, on the top row.
 * @property {number} busyUntil when the user will have read what has been on screen
 */

/** A fast reader's pace, and faster than speech. */
const MS_PER_CHARACTER = 40;
/** In ms. */
const MIN_DISPLAY = 1500;
/** In ms after everything could be read. */
const CLEAR_TIMEOUT = 6000;
/** With more lines waiting, MIN_DISPLAY has to do. */
const HURRY_LINES = 8;
/** Older ones are only in the transcript panel. */
const PARAGRAPH_LIMIT = 20;

/** @type {RollUp} */
export const EMPTY = { paragraphs: [], offset: 0, busyUntil: 0 };

/**
 * Scrolls as far as the reader allows.
 * @param {RollUp} before
 * @param {number[]} lineCounts of each paragraph's text, without the line of its name
 * @param {number} rows that fit on screen, at least 2
 * @param {number} now in ms
 * @returns {RollUp}
 */
export function advance(before, lineCounts, rows, now) {
  const rollUp = { ...before, paragraphs: [...before.paragraphs] }, counts = [...lineCounts];
  while (counts.length) {
    expose(rollUp, counts, rows, now);
    const waiting = counts.reduce((sum, n) => sum + n + 1, 0) - rollUp.offset - rows;
    const top = rollUp.paragraphs[0].progress?.lines[rollUp.offset];
    const read = !top || (now >= top.shownAt + MIN_DISPLAY && (now >= top.readAt || waiting > HURRY_LINES));
    if (waiting <= 0 && now >= rollUp.busyUntil + CLEAR_TIMEOUT) return since(rollUp, now);
    if (rollUp.offset < counts[0] && counts.length <= PARAGRAPH_LIMIT && (waiting <= 0 || !read)) break;
    if (waiting > HURRY_LINES) rollUp.busyUntil = now;
    rollUp.offset += 1;
    if (rollUp.offset >= counts[0]) {
      rollUp.offset = 0;
      rollUp.paragraphs.shift();
      counts.shift();
    }
  }
  return rollUp;
}

/**
 * Drops the paragraphs that have not changed since a time, and shows the others from their start.
 * @param {RollUp} rollUp
 * @param {number} time in ms
 * @returns {RollUp}
 */
export const since = ({ paragraphs, busyUntil }, time) => ({
  paragraphs: paragraphs.filter(({ updated }) => updated > time).map((p) => ({ ...p, progress: undefined })),
  offset: 0, busyUntil,
});

/**
 * Notes when the text that has come into view will have been read.
 * @param {RollUp} rollUp a copy, which it changes
 * @param {number[]} counts
 * @param {number} rows
 * @param {number} now
 */
function expose(rollUp, counts, rows, now) {
  let room = rollUp.offset + rows;
  for (const [i, paragraph] of rollUp.paragraphs.entries()) {
    const visible = Math.min(counts[i], room - 1);
    if (visible <= 0) return;
    room -= counts[i] + 1;
    const characters = paragraph.progress?.characters ?? 0, lines = [...paragraph.progress?.lines ?? []];
    const added = Math.max(0, paragraph.text.length * (visible / counts[i]) - characters);
    // Words that were appended may have gone into the last line so far.
    const grew = added > 0 && paragraph.updated > (lines.at(-1)?.shownAt ?? Infinity);
    const first = Math.min(lines.length, visible) - Number(grew);
    for (let line = first; line < visible; line++) {
      rollUp.busyUntil = Math.max(rollUp.busyUntil, now) + (added / (visible - first)) * MS_PER_CHARACTER;
      lines[line] = { shownAt: now, readAt: rollUp.busyUntil };
    }
    rollUp.paragraphs[i] = { ...paragraph, displayed: true, progress: { characters: characters + added, lines } };
  }
}
