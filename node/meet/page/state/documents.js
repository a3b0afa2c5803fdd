// @ts-check
// The transcripts and minutes that the page has read, for its readers, subtitles and excerpts.
import { readDocument } from "../client/files.js";
import { runTask } from "./loop/tasks.js";

/** @import { Files } from "./files.js" */
/** @import { Item } from "./timeline.js" */

/** @typedef {{content?: any, error?: unknown}} Loaded has neither while it is being read */

/** @param {Item} item */
const versionKey = ({ id, version }) => `${id} ${version}`;

/**
 * @param {Readonly<Files>} state
 * @param {Item} item
 * @returns {Loaded}
 */
export const documentOf = ({ documents }, item) => documents[versionKey(item)] ?? {};

/**
 * Reads each version once, and forgets it when nothing shows it. Call it from a reconciler.
 * @param {Files} state
 * @param {Item[]} wanted
 */
export function loadDocuments(state, wanted) {
  const items = new Map(wanted.map((item) => [versionKey(item), item]));
  for (const key in state.documents) if (!items.has(key)) delete state.documents[key];
  for (const [key, item] of items) {
    if (key in state.documents) continue;
    const loading = state.documents[key] = {};
    /** @type {(later: Files, outcome: Loaded) => void} */
    const ended = (later, outcome) => {
      if (later.documents[key] === loading) later.documents[key] = outcome;
    };
    runTask(state, ({ client }) => readDocument(client, item),
      (later, content) => ended(later, { content }), (later, error) => ended(later, { error }));
  }
}

/**
 * Reads the documents again that have failed to load.
 * @param {Files} state
 */
export function retryDocuments(state) {
  for (const [key, { error }] of Object.entries(state.documents)) if (error) delete state.documents[key];
}
