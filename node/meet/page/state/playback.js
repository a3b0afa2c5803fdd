// @ts-check
// Plays a recording, with its call's transcripts as subtitles.
import { sourceOf } from "../client/files.js";
import { retryDocuments } from "./documents.js";
import { runTask } from "./loop/tasks.js";

/** @import { FileIO, Files } from "./files.js" */
/** @import { Item } from "./timeline.js" */

/**
 * @typedef {object} Playback
 * @property {string} source "" after the playback has failed
 * @property {{position: number}} start in seconds. Each new object makes the player seek.
 */

/** @param {Item} recording */
export const urlOf = ({ formats }) => formats?.[0].url ?? "";

/**
 * @param {Files<FileIO>} state
 * @param {Item} recording
 * @param {number} [position] in seconds. Without it, playback continues where it has failed.
 */
export function play(state, recording, position) {
  const { id } = recording, before = state.playback[id], start = { position: position ?? before?.start.position ?? 0 };
  retryDocuments(state);
  if (before?.source) {
    state.playback[id] = { ...before, start };
    return;
  }
  runTask(state, ({ client, signal }) => sourceOf(client, urlOf(recording), signal), (later, source) => {
    later.playback[id] = { source, start };
  });
}

/**
 * @param {Files} state
 * @param {string} id of the recording
 * @param {number} position 0 if the player never got to its start
 */
export function playbackFailed(state, id, position) {
  state.playback[id] = { source: "", start: { position: position || (state.playback[id]?.start.position ?? 0) } };
}

/**
 * Keeps a recording that comes back from playing by itself.
 * @param {Files} state
 */
export function stopUnavailable(state) {
  for (const id in state.playback) {
    if (!state.items.some((item) => item.id === id && item.state === "ready")) delete state.playback[id];
  }
}

/**
 * Returns the transcripts of a recording's call. The reader of a link only knows of those that the link shares.
 * @param {Readonly<Files>} state
 * @param {string} id of the recording
 */
export function subtitlesOf({ calls }, id) {
  const call = calls.find(({ recordings }) => recordings.some(({ original }) => original.id === id));
  return (call?.texts ?? []).map(({ shown }) => shown)
    .filter(({ kind, state }) => kind === "transcript" && state === "ready");
}

/** @param {Readonly<Files>} state */
export const subtitlingTranscripts = (state) =>
  Object.keys(state.playback).filter((id) => state.playback[id].source).flatMap((id) => subtitlesOf(state, id));

/** @param {Readonly<Files>} state */
export const playableOf = ({ items }) => items.filter(({ kind, state }) => kind === "recording" && state === "ready");
