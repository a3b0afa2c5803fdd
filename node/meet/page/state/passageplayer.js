// @ts-check
// Plays passages of the transcript that a host corrects, from the meeting's recordings.
import { ApiError } from "../client/api.js";
import { sourceOf } from "../client/files.js";
import { fail, runTask } from "./loop/tasks.js";
import { playableOf, urlOf } from "./playback.js";
import { locate } from "./timeline.js";

/** @import { Recordings } from "./recordings.js" */

/**
 * @typedef {object} Clips
 * @property {(clip: {source: string, start: number, end: number}) => Promise<void>} play resolves when the clip has
 *   ended or was stopped. Its times are in seconds.
 * @property {() => void} stop
 *
 * @typedef {{start: number, end: number}} Span in seconds of the transcript
 */

/** In seconds before and after a passage, because its times are estimates. */
const MARGIN = 0.25;

/** @param {Readonly<Recordings>} state */
const editorOf = ({ editor }) => (editor?.kind === "transcript" ? editor : undefined);

/**
 * Returns where a recording has a passage.
 * @param {Readonly<Recordings>} state
 * @param {Span} passage
 */
export function clipOf(state, passage) {
  const editor = editorOf(state);
  return editor && locate(editor.transcript, passage, playableOf(state));
}

/** @param {Recordings} state */
export function stopClip(state) {
  const editor = editorOf(state);
  if (!editor?.playing) return;
  editor.playing = undefined;
  runTask(state, ({ clips }) => clips.stop());
}

/**
 * Plays a passage, or stops if the same control has started it. The action lasts as long as the clip.
 * @param {Recordings} state
 * @param {string} control
 * @param {Span} passage
 */
export function toggleClip(state, control, passage) {
  const editor = editorOf(state), found = clipOf(state, passage), stops = editor?.playing?.control === control;
  stopClip(state);
  if (!editor || !found || stops) return;
  const playing = editor.playing = { control }, { recording } = found, known = editor.sources[recording.id];
  /** @type {(later: Recordings) => ReturnType<typeof editorOf>} */
  const stillPlaying = (later) => (editorOf(later)?.playing === playing ? editorOf(later) : undefined);
  /** @type {(later: Recordings, err: unknown) => void} */
  function failed(later, err) {
    const current = stillPlaying(later);
    if (!current) return;
    current.sources = {}; // the next attempt may need another node
    stopClip(later);
    fail(later, err instanceof ApiError ? err : Object.assign(new Error("playback failed"), { kind: "playbackFailed" }));
  }
  runTask(state, ({ client, signal }) => known ?? sourceOf(client, urlOf(recording), signal), (later, source) => {
    const current = stillPlaying(later);
    if (!current) return;
    current.sources = { ...current.sources, [recording.id]: source };
    const clip = { source, start: Math.max(0, found.start - MARGIN), end: found.end + MARGIN };
    runTask(later, ({ clips }) => clips.play(clip), (ended) => stillPlaying(ended) && stopClip(ended), failed);
  }, failed);
}
