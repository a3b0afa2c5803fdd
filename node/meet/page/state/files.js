// @ts-check
// What hosts and the readers of a shared link both do with a meeting's files: read, search, play and download them.
import { language, t } from "../../../web/page/i18n.js";
import { sourceOf } from "../client/files.js";
import { loadDocuments } from "./documents.js";
import { citedTranscripts } from "./excerpts.js";
import { titleOf } from "./format.js";
import { initialBase, runTask } from "./loop/tasks.js";
import { stopUnavailable, subtitlingTranscripts } from "./playback.js";
import { findHits } from "./search.js";

/** @import { Call } from "./calls.js" */
/** @import { Editions } from "./editions.js" */
/** @import { Item } from "./timeline.js" */

/**
 * @typedef {object} FileIO
 * @property {import("../client/api.js").MeetingClient} client
 * @property {AbortSignal} signal aborts when the user leaves the screen
 * @property {(file: {name: string, content: Blob | string}) => void} saveFile
 *
 * @typedef {object} Shown
 * @property {{title: string, created: string}} meeting
 * @property {Item[]} items
 * @property {Call[]} calls
 * @property {Record<string, import("./documents.js").Loaded>} documents
 * @property {Record<string, boolean>} opened by the key of a reader, or of the form for a new link
 * @property {Record<string, import("./playback.js").Playback>} playback by the ID of a recording
 * @property {Record<string, import("./excerpts.js").Citation>} excerpts the open ones, by the key of their entry
 * @property {Record<string, import("./search.js").Search>} searches by the ID of the original transcript
 */

/**
 * @template {FileIO} [IO=any]
 * @typedef {import("./loop/tasks.js").Base<IO> & Shown} Files
 */

/**
 * @param {Shown["meeting"]} meeting
 * @returns {Files}
 */
export const initialFiles = (meeting) => ({
  ...initialBase(), meeting, items: [], calls: [], documents: {}, opened: {}, playback: {}, excerpts: {}, searches: {},
});

/**
 * The texts of the newest call open by themselves. Afterwards only the user opens or closes them.
 * @param {Files} state
 * @param {Item[]} items
 * @param {Call[]} calls the newest first
 */
export function showFiles(state, items, calls) {
  Object.assign(state, { items, calls });
  calls.forEach(({ texts }, i) => {
    for (const { original } of texts) state.opened[original.id] ??= i === 0;
  });
}

/**
 * Returns the newest text of a document, and then its original if that differs.
 * @param {Editions} editions
 * @returns {{key: string, item: Item}[]}
 */
export function readersOf({ original, shown }) {
  if (original.state !== "ready" || original.kind === "recording") return [];
  const newest = { key: original.id, item: shown };
  return shown === original ? [newest] : [newest, { key: `${original.id} original`, item: original }];
}

/**
 * @param {Files} state
 * @param {string} key of a reader
 * @param {boolean} open
 */
export function toggleReader(state, key, open) {
  state.opened[key] = open;
}

/** @param {Files} state */
function readShownDocuments(state) {
  const readers = state.calls.flatMap(({ texts }) => texts.flatMap(readersOf)).filter(({ key }) => state.opened[key]);
  const read = readers.map(({ item }) => item);
  loadDocuments(state, [...read, ...subtitlingTranscripts(state), ...citedTranscripts(state)]);
}

export const FILE_RECONCILERS = [stopUnavailable, readShownDocuments, findHits];

/** @param {Item} item */
export const nameOfFile = ({ kind, part, parts }) => (parts ? t("recordingPart", { part, parts }) : t(`kind_${kind}`));

/**
 * @param {Files<FileIO>} state
 * @param {Editions} editions
 * @param {{format: string, url: string}} file
 */
export function download(state, { original, shown }, { format, url }) {
  // The server's name for the file overrides this one, except after a failover.
  const name = `${titleOf(state.meeting)} - ${nameOfFile(original)} - ${shown.started.slice(0, 10)}.${format}`;
  const path = `${url}${url.includes("?") ? "&" : "?"}language=${language}`;
  runTask(state, ({ client, signal }) => sourceOf(client, path, signal),
    (later, content) => runTask(later, ({ saveFile }) => saveFile({ name, content })));
}
