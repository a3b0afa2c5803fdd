// @ts-check
// Relates a meeting's recordings, transcripts and minutes by time.

/**
 * @typedef {object} Item a recording, a transcript or minutes
 * @property {string} id
 * @property {"recording" | "transcript" | "minutes"} kind
 * @property {"recording" | "processing" | "ready" | "unavailable" | "missing" | "other_region" | "failed"} state
 * @property {string} started RFC 3339
 * @property {number} [duration_s]
 * @property {string} [expires]
 * @property {boolean} [deletable]
 * @property {"edited" | "approved"} [edition]
 * @property {string} [original] the ID of the item of which this is an edition
 * @property {string} [version] of a document that is ready
 * @property {string} [export] the URL for a word processor
 * @property {"processing" | "failed"} [rewrite]
 * @property {Progress} [progress] queued minutes have none
 * @property {number} [part] from 1, if a recording has several files
 * @property {number} [parts]
 * @property {import("./missingmedia.js").Gap[]} [missing]
 * @property {{format: string, size: number, url: string}[]} [formats]
 */

/**
 * @typedef {object} Progress how far the language model is with minutes
 * @property {"notes" | "reconciliation" | "summary"} stage
 * @property {number} part of the transcript, from 1
 * @property {number} parts an estimate
 * @property {number} words
 * @property {boolean} waiting for the start of an answer
 */

/** @typedef {{start: number, end: number, name: string, speaker?: string, text: string, missing?: boolean}} Segment times in seconds */
/** @typedef {{started: string, language?: string, segments: Segment[] | null}} Transcript */

/** In ms. A host starts a recording and a transcript one after the other, and a failover splits a recording in two. */
const GAP_LIMIT = 60_000;

/**
 * Groups the items that come from the same call.
 * @param {Item[]} items
 * @returns {Item[][]} the newest group first, each in chronological order
 */
export function groupByCall(items) {
  /** @type {Item[][]} */
  const groups = [];
  let end = -Infinity;
  for (const item of [...items].sort((a, b) => Date.parse(a.started) - Date.parse(b.started))) {
    const start = Date.parse(item.started);
    if (start > end + GAP_LIMIT) groups.push([]);
    groups[groups.length - 1].push(item);
    const untilNextPart = item.missing?.find(({ where }) => where === "between")?.duration_s ?? 0;
    end = Math.max(end, start + ((item.duration_s ?? 0) + untilNextPart) * 1000);
  }
  return groups.reverse();
}

/**
 * Identifies a call while its documents are written, which changes their start times. A new key would stop the player.
 * @param {Item[]} group
 */
export const callKey = (group) => (group.find(({ kind }) => kind === "recording") ?? group[0]).id;

/** @param {Segment} segment */
export const speakerOf = ({ name, speaker }) => (speaker ? `${name} (${speaker})` : name);

/**
 * Finds the recording that contains most of a passage. A failover can split a call into several.
 * @param {Transcript} transcript
 * @param {{start: number, end: number}} passage
 * @param {Item[]} recordings
 * @returns {{recording: Item, start: number, end: number} | undefined} seconds into the recording
 */
export function locate(transcript, passage, recordings) {
  return recordings.map((recording) => {
    const offset = (Date.parse(transcript.started) - Date.parse(recording.started)) / 1000;
    const start = Math.max(0, passage.start + offset), end = Math.min(recording.duration_s ?? 0, passage.end + offset);
    return { recording, start, end };
  }).filter(({ start, end }) => start < end).sort((a, b) => (b.end - b.start) - (a.end - a.start))[0];
}

// The same limits as in the WebVTT file, which is only aligned with one recording.
const CUE_LINE = /\S.{0,41}(?= [^?!:;»]|$)|\S.{41}/gu;
const MAX_CUE_SECONDS = 7;

/**
 * Converts a transcript to the subtitles of a recording.
 * @param {Transcript} transcript
 * @param {Item} recording
 * @returns {{start: number, end: number, text: string}[]} seconds into the recording, and escaped WebVTT cue text
 */
export function cues(transcript, recording) {
  const offset = (Date.parse(transcript.started) - Date.parse(recording.started)) / 1000;
  return (transcript.segments ?? []).filter((segment) => !segment.missing && segment.end + offset > 0).flatMap((segment) => {
    const lines = `${speakerOf(segment)}: ${segment.text}`.match(CUE_LINE) ?? [], parts = [];
    let start = Math.max(0, segment.start + offset);
    const duration = segment.end + offset - start, length = lines.join("").length;
    while (lines.length) {
      const pair = lines.splice(0, 2), share = duration * (pair.join("").length / length);
      parts.push({ start, end: start + Math.min(share, MAX_CUE_SECONDS), text: pair.join("\n").replaceAll("&", "&amp;").replaceAll("<", "&lt;") });
      start += share;
    }
    return parts;
  });
}
