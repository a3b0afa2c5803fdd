// @ts-check
// The subtitles, and the transcript of the call so far.
import { failure, t } from "../i18n.js";
import { emit, isDue } from "./effects.js";
import { notify } from "./notices.js";
import { EMPTY, advance, since } from "./rollup.js";
import { STOPPED, withSegment } from "./transcript.js";

/** @import { CallState } from "./call.js" */
/** @import { Paragraph, Segment, Status } from "./transcript.js" */

/**
 * @typedef {object} Subtitles
 * @property {Status} status of the node's transcription
 * @property {boolean} shown
 * @property {"" | "move" | "rejoin"} resuming why the session that showed them has ended, until the next is connected
 * @property {number} expectedBy when the new session should have learned that they run
 * @property {Paragraph[]} transcript
 * @property {import("./rollup.js").RollUp} rollUp the paragraphs that are on screen, or wait for their turn
 */

/** In ms of earlier text, which appear when the user turns subtitles on. */
const RECALL_TIME = 8000;
/** In ms. It covers the takeover of a failed node's transcription. */
const STATUS_TIMEOUT = 15_000;

/** @returns {Subtitles} */
export const initialSubtitles = () =>
  ({ status: STOPPED, shown: false, resuming: "", expectedBy: Infinity, transcript: [], rollUp: EMPTY });

/**
 * @param {CallState} state
 * @param {Status} status
 */
export function setTranscription({ subtitles }, status) {
  if (subtitles.status.state !== "stopped" && status.state === "stopped") subtitles.shown = false;
  subtitles.status = status;
}

/**
 * The node repeats the status for a new session. The user's choice stays, also in a room that has no subtitles yet.
 * @param {CallState} state
 * @param {boolean} moved to another room
 */
export function startSession({ subtitles }, moved) {
  const resuming = moved || subtitles.resuming === "move" ? "move" : "rejoin";
  Object.assign(subtitles, { status: STOPPED, resuming, expectedBy: Infinity, rollUp: EMPTY });
}

/**
 * Only a move starts a transcription. In the same room, a host may have stopped it meanwhile.
 * @param {CallState} state
 */
export function reconcileSubtitles(state) {
  const { subtitles, devices } = state, missing = subtitles.shown && subtitles.status.state === "stopped";
  if (subtitles.resuming && devices.connection.phase === "connected") {
    if (missing && subtitles.resuming === "move") emit(state, { type: "resumeSubtitles" });
    Object.assign(subtitles, { resuming: "", expectedBy: state.now + STATUS_TIMEOUT });
  }
  if (!missing) subtitles.expectedBy = Infinity;
  else if (isDue(state, subtitles.expectedBy)) giveUp(state, "");
}

/**
 * @param {CallState} state
 * @param {string} reason
 */
function giveUp(state, reason) {
  if (!state.subtitles.shown || state.subtitles.status.state !== "stopped") return;
  showSubtitles(state, false);
  notify(state, `${t("subtitlesStopped")} ${reason}`.trim(), { important: true });
}

/**
 * Asks for a transcription in the user's new room, and says so if there is none.
 * @param {import("./callstore.js").CallStore} call
 * @param {() => Promise<unknown>} [start] undefined if only the application's backend can start one
 */
export async function resumeSubtitles(call, start) {
  try {
    await start?.();
  } catch (err) {
    call.update(giveUp, failure(err));
  }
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
