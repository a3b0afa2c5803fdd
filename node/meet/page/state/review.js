// @ts-check
// Approves, rewrites and deletes a file, and says what is pending when the host asks for that.
import { t } from "../../../web/page/i18n.js";
import { discardDraft } from "../../../web/page/state/drafts.js";
import { codeOf } from "../client/api.js";
import { readDocument } from "../client/files.js";
import { findText } from "./calls.js";
import { countDoubts, transcriptOf } from "./evidence.js";
import { readAgain } from "./loop/polling.js";
import { fail, runTask } from "./loop/tasks.js";
import { countLinks } from "./sharing.js";

/** @import { Editions } from "./editions.js" */
/** @import { Recordings } from "./recordings.js" */

const DRAFT_PREFIX = "corrections ";

/** @param {string} id of an original transcript or set of minutes */
export const correctionsKey = (id) => DRAFT_PREFIX + id;

/**
 * @param {Readonly<Recordings>} state
 * @param {string} id of an original
 */
export const hasCorrections = ({ drafts }, id) => correctionsKey(id) in drafts;

/**
 * Returns the IDs of the documents that have unsaved corrections, but are not listed. They may have been deleted, or
 * this node may not know of them yet.
 * @param {Readonly<Recordings>} state
 */
export const orphansOf = ({ drafts, calls }) => Object.keys(drafts).filter((key) => key.startsWith(DRAFT_PREFIX))
  .map((key) => key.slice(DRAFT_PREFIX.length)).filter((id) => !findText(calls, id));

/** @param {string} id of an original */
export const routeOf = (id) => `/files/${encodeURIComponent(id)}`;

/**
 * Fails the action. If the document has changed, the host sees the new text first.
 * @param {Recordings} state
 * @param {unknown} err
 */
export function changeRefused(state, err) {
  if (codeOf(err) === "document_changed") readAgain(state, "files");
  fail(state, err);
}

/**
 * @param {Recordings} state
 * @param {Editions} editions as the host has seen them; the server refuses if the document has changed since
 * @param {"approve" | "rewrite" | "retry"} action
 */
export function review(state, { original, version }, action) {
  runTask(state, ({ client }) => client.post(`${routeOf(original.id)}/${action}`, action === "retry" ? {} : { version }),
    (later) => readAgain(later, "files"), changeRefused);
}

/**
 * @param {Recordings} state
 * @param {Editions} editions
 */
export function deleteFile(state, { original: { id } }) {
  runTask(state, ({ client }) => client.request("DELETE", routeOf(id)), (later) => {
    discardDraft(later, { key: correctionsKey(id) });
    readAgain(later, "files");
  });
}

/**
 * Finds out how many items an approval would unmark, which pendingOf then reports.
 * @param {Recordings} state
 * @param {Editions} editions as the host has seen them
 */
export function prepareApproval(state, { shown }) {
  state.doubts = 0;
  if (shown.kind !== "minutes") return;
  runTask(state, ({ client }) => readDocument(client, shown), (later, minutes) => {
    later.doubts = countDoubts(minutes);
  });
}

/**
 * Returns a sentence for each thing that an action would end, leave out or show to others.
 * @param {Readonly<Recordings>} state
 * @param {Editions} editions
 * @param {"approve" | "rewrite" | "delete"} action
 */
export function pendingOf(state, { original }, action) {
  const n = countLinks(state, original.id);
  const source = action === "rewrite" && transcriptOf(original, state.items);
  return [
    action === "approve" && state.doubts > 0 && t("approveDoubts", { n: state.doubts }),
    hasCorrections(state, original.id) && t(`pendingCorrections_${action}`),
    source && hasCorrections(state, source.original ?? source.id) && t("pendingTranscript"),
    n > 0 && t(`pendingLinks_${action}`, { n }),
  ].filter((sentence) => typeof sentence === "string");
}
