// @ts-check
// The passages of the transcript that the user has opened beside entries of minutes.
import { failure, t } from "../../../web/page/i18n.js";
import { codeOf } from "../client/api.js";
import { documentOf, retryDocuments } from "./documents.js";
import { excerpt, transcriptOf } from "./evidence.js";

/** @import { Files } from "./files.js" */

/**
 * @typedef {{minutes: import("./timeline.js").Item, span: import("./evidence.js").Span}} Citation
 * @typedef {{status: "loading"} | {status: "failed", reason: string} |
 *   {status: "loaded", language?: string} & ReturnType<typeof excerpt>} Excerpt
 */

/**
 * @param {Files} state
 * @param {string} key of the entry
 * @param {Citation} citation
 */
export function toggleExcerpt(state, key, citation) {
  if (key in state.excerpts) {
    delete state.excerpts[key];
    return;
  }
  state.excerpts[key] = citation;
  retryDocuments(state);
}

/** @param {Readonly<Files>} state */
export const citedTranscripts = ({ excerpts, items }) =>
  Object.values(excerpts).flatMap(({ minutes }) => transcriptOf(minutes, items) ?? []);

/**
 * Returns an open excerpt, with the corrections that the transcript has now.
 * @param {Readonly<Files>} state
 * @param {string} key of the entry
 * @returns {Excerpt | undefined}
 */
export function excerptOf(state, key) {
  if (!(key in state.excerpts)) return undefined;
  const { minutes, span } = state.excerpts[key], item = transcriptOf(minutes, state.items);
  const { content, error } = item ? documentOf(state, item) : {};
  if (!item || codeOf(error) === "not_found") return { status: "failed", reason: t("transcriptDeleted") };
  if (error) return { status: "failed", reason: `${t("transcriptNotLoaded")} ${failure(error)}` };
  if (!content) return { status: "loading" };
  return { status: "loaded", language: content.language, ...excerpt(content.segments ?? [], span) };
}
