// @ts-check
// The subtitles, and the transcript of the call so far.
import { EMPTY, advance, since } from "./rollup.js";
import { STOPPED, withSegment } from "./transcript.js";

/** @import { CallState } from "./call.js" */
/** @import { Paragraph, Segment, Status } from "./transcript.js" */

/**
 * @typedef {object} Subtitles
 * @property {Status} status of the node's transcription
 * @property {boolean} shown
 * @property {Paragraph[]} transcript
 * @property {import("./rollup.js").RollUp} rollUp the paragraphs that are on screen, or wait for their turn
 */

/** In ms of earlier text, which appear when the user turns subtitles on. */
const RECALL_TIME = 8000;

/** @returns {Subtitles} */
export const initialSubtitles = () => ({ status: STOPPED, shown: false, transcript: [], rollUp: EMPTY });

/**
 * @param {CallState} state
 * @param {Status} status
 */
export function setTranscription({ subtitles }, status) {
  if (subtitles.status.state !== "stopped" && status.state === "stopped") subtitles.shown = false;
  subtitles.status = status;
}

/**
 * @param {CallState} state
 * @param {string} identity of the speaker
 * @param {Segment[]} segments
 */
export function addSegments(state, identity, segments) {
  const { subtitles, room, now } = state, speaker = room.participants.get(identity) ?? { identity, name: identity };
  if (!subtitles.shown) subtitles.rollUp = since(subtitles.rollUp, now - RECALL_TIME);
  for (const segment of segments) {
    const { transcript, rollUp } = subtitles;
    subtitles.transcript = withSegment(transcript, speaker, segment, state);
    subtitles.rollUp = { ...rollUp, paragraphs: withSegment(rollUp.paragraphs, speaker, segment, state) };
  }
}

/**
 * @param {CallState} state
 * @param {boolean} shown
 */
function showSubtitles({ subtitles, now }, shown) {
  subtitles.shown = shown;
  subtitles.rollUp = since(subtitles.rollUp, now - RECALL_TIME);
}

/**
 * @param {CallState} state
 * @param {number[]} lineCounts of the paragraphs of rollUp, as they are drawn
 * @param {number} rows that fit on screen
 */
export function scrollSubtitles({ subtitles, now }, lineCounts, rows) {
  const { rollUp } = subtitles;
  if (lineCounts.length === rollUp.paragraphs.length) subtitles.rollUp = advance(rollUp, lineCounts, rows, now);
}

/**
 * Shows or hides the subtitles. If no transcription runs, it asks for one.
 * @param {import("./callstore.js").CallStore} call
 * @param {() => Promise<unknown>} [start]
 */
export async function toggleSubtitles(call, start) {
  const { shown, status } = call.state.subtitles;
  call.update(showSubtitles, !shown);
  if (shown || status.state !== "stopped" || !start) return;
  const started = await call.attempt(start);
  if (!started) call.update(showSubtitles, false);
}
