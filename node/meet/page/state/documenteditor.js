// @ts-check
// Opens, follows and saves the document that a host corrects. The corrections are a draft, which outlasts the editor.
import { changesOf, dropStoredEdits } from "../../../web/page/state/drafts.js";
import { ApiError, codeOf } from "../client/api.js";
import { readDocument } from "../client/files.js";
import { findText } from "./calls.js";
import { poll, readAgain } from "./loop/polling.js";
import { runTask, saveDraft } from "./loop/tasks.js";
import { correctionOf, fieldsOfMinutes } from "./minuteseditor.js";
import { revisionOf } from "./passages.js";
import { stopClip } from "./passageplayer.js";
import { changeRefused, correctionsKey, routeOf } from "./review.js";
import { loadTranscript } from "./transcripteditor.js";

/** @import { Editions } from "./editions.js" */
/** @import { Recordings } from "./recordings.js" */

/**
 * @typedef {object} Opened
 * @property {import("./timeline.js").Item} original
 * @property {string} version of the stored text on which the corrections are shown
 * @property {import("../../../web/page/state/drafts.js").Form} form
 *
 * @typedef {Opened & {kind: "minutes", minutes: import("./evidence.js").Minutes}} MinutesEditor
 * @typedef {Opened & {kind: "transcript"} & import("./transcripteditor.js").Passages} TranscriptEditor
 * @typedef {MinutesEditor | TranscriptEditor} Editor
 */

/** In bytes. The server reads 512 KiB. */
const REQUEST_SIZE_LIMIT = 512 * 1024;

/**
 * @param {Recordings} state
 * @param {Editions} editions
 * @param {any} content of the newest text
 */
function load(state, { original, version }, content) {
  const key = correctionsKey(original.id);
  if (original.kind === "minutes") {
    const stored = fieldsOfMinutes(content);
    state.editor = { kind: "minutes", original, version, form: { key, stored }, minutes: content };
  } else {
    const { stored, ...passages } = loadTranscript(state, content, state.drafts[key]?.edits ?? {});
    state.editor = { kind: "transcript", original, version, form: { key, stored }, ...passages };
  }
}

/**
 * @param {Recordings} state
 * @param {Editions} editions
 */
export function openEditor(state, editions) {
  runTask(state, ({ client }) => readDocument(client, editions.shown), (later, content) => {
    if (!later.editor) load(later, editions, content); // the host may have opened another one meanwhile
  });
}

/**
 * Keeps the corrections, except those that the stored text has too.
 * @param {Recordings} state
 */
export function closeEditor(state) {
  if (!state.editor) return;
  dropStoredEdits(state, state.editor.form);
  stopClip(state);
  state.editor = undefined;
}

/**
 * Moves the corrections to the text that another host has saved. Where both have changed it, the form has a conflict.
 * @param {Recordings} state
 */
export function followDocument(state) {
  const { editor } = state, editions = editor && findText(state.calls, editor.original.id);
  const newer = editions?.version && editions.version !== editor?.version ? editions : undefined;
  poll(state, "editor", {
    key: newer ? `${newer.original.id} ${newer.version}` : "",
    read: ({ client }) => readDocument(client, newer?.shown ?? {}),
    received: (later, content) => newer && load(later, newer, content),
  });
}

/**
 * Sends the corrections with the version that the editor shows, and closes the editor once they have arrived.
 * @param {Recordings} state
 */
export function saveCorrections(state) {
  const { editor } = state;
  if (!editor) return;
  const { original: { id }, version, form } = editor, sent = changesOf(state, form);
  if (!Object.keys(sent).length) return closeEditor(state);
  const correction = editor.kind === "minutes" ? correctionOf(state, editor) : { segments: revisionOf(editor.draft) };
  const body = { version, ...correction };
  if (new Blob([JSON.stringify(body)]).size > REQUEST_SIZE_LIMIT) throw new ApiError("revision_too_large");
  /** @param {Recordings} later */
  function saved(later) {
    if (later.editor?.original.id === id) {
      stopClip(later);
      later.editor = undefined;
    }
    readAgain(later, "files");
  }
  // A node that knows revisions has another code for an invalid one.
  const isOldNode = (/** @type {unknown} */ err) => editor.kind === "transcript" && codeOf(err) === "invalid";
  // Once they have arrived, the editor is gone, and what the host has typed since is a change to what was sent.
  const formOf = (/** @type {Readonly<Recordings>} */ now) => (now === state ? form : { ...form, stored: sent });
  saveDraft(state, formOf, ({ client }) => client.post(`${routeOf(id)}/edit`, body), saved,
    (later, err) => changeRefused(later, isOldNode(err) ? new ApiError("revision_unsupported") : err));
}
