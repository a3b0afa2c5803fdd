// @ts-check
// One recording, transcript or set of minutes, with its player or text.
import { fileSize, t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionButton, box, feedbackArea, heading, hint, icon } from "../../../web/page/ui/widgets.js";
import { download, nameOfFile } from "../state/files.js";
import { formatDate, formatDuration } from "../state/format.js";
import { gapText } from "../state/missingmedia.js";
import { player } from "./player.js";
import { readers } from "./readers.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Editions } from "../state/editions.js" */
/** @import { Files } from "../state/files.js" */
/** @import { ServiceLoop } from "../state/loop/loop.js" */
/** @import { Item } from "../state/timeline.js" */

/**
 * @typedef {object} HostControls
 * @property {unknown[]} inputs what they show besides the file, as for memo
 * @property {() => Child} notice follows the title
 * @property {() => Child} review follows the text
 * @property {() => Child} removal follows the downloads
 *
 * @typedef {Pick<ServiceLoop<Files>, "state" | "update" | "perform">} FilesLoop
 *
 * @typedef {object} FilesView
 * @property {FilesLoop} loop
 * @property {(id: string) => Feedback} feedbackOf a file's card
 * @property {(editions: Editions) => HostControls} [host] omitted for the reader of a link
 */

/** @type {Record<string, string>} */
const FORMAT_NAMES = { md: "Markdown", vtt: "WebVTT", odt: "ODT (LibreOffice, Word)" };

/** @returns {FilesView["feedbackOf"]} */
export function cardFeedbacks() {
  const feedbacks = new Map();
  return (id) => feedbacks.get(id) ?? feedbacks.set(id, new Feedback()).get(id);
}

/**
 * The recordings of a call, beside its texts. If it has none of one, the others take the whole width.
 * @param {FilesView} view
 * @param {import("../state/calls.js").Call} call
 */
export const callColumns = (view, { recordings, texts }) => h("div", { class: "columns call-files" },
  [recordings, texts].map((files) => box("stack", files.map((editions) => fileCard(view, editions)))));

/**
 * A meeting can have hundreds, which stay behind the editor while the host types.
 * @param {FilesView} view
 * @param {Editions} editions
 */
function fileCard(view, editions) {
  const { id } = editions.original, { documents, opened, playback, excerpts, searches } = view.loop.state;
  const host = view.host?.(editions);
  const inputs = [editions, documents, opened, playback[id], excerpts, searches[id], view.feedbackOf(id).state];
  return memo(id, [...inputs, ...host?.inputs ?? []], () => draw(view, editions, host));
}

/**
 * @param {FilesView} view
 * @param {Editions} editions
 * @param {HostControls} [host]
 */
function draw(view, editions, host) {
  const { original: item, shown, status } = editions, { id, kind, state } = item;
  const retryable = item.deletable && kind === "minutes" && state === "failed";
  return h("div", { class: "file card stack tight", "data-kind": kind, "data-state": state, "data-status": status },
    box("row", box("emblem", icon(kind === "recording" ? "cam" : "document")),
      box("lines", heading("h3", nameOfFile(item)), hint(factsOf(item)))),
    host?.notice(),
    state === "ready" && (kind === "recording" ? player(view, item) : text(view, editions)),
    state !== "ready" && h("p", { class: ["alert", state !== "failed" && state !== "missing" && "calm"] },
      t(retryable ? "minutesFailed" : `state_${state}`)),
    missingMedia(item),
    state !== "ready" && minutesProgress(editions),
    feedbackArea(view.feedbackOf(id)),
    host?.review(),
    box("row", formatsOf(shown).map((file) => downloadButton(view, editions, file)), host?.removal()));
}

/** @param {Item} item */
const factsOf = ({ kind, duration_s: duration, formats, expires }) => [
  kind === "recording" && duration && formatDuration(duration),
  kind === "recording" && formats?.length && fileSize(formats[0].size),
  expires && t("keptUntil", { date: formatDate(expires) }),
].filter(Boolean).join(" · ");

/**
 * Without the role, Safari does not announce a list that has no bullets.
 * @param {Item} item
 */
const missingMedia = ({ missing }) => missing && missing.length > 0 &&
  h("ul", { class: "missing alert", role: "list", "aria-label": t("missingMedia") },
    missing.map((gap) => h("li", {}, gapText(gap))));

/**
 * @param {FilesView} view
 * @param {Editions} editions
 */
function text(view, editions) {
  const { status, outdated, rewrite } = editions;
  const note = rewrite === "processing" ? "rewriting" : outdated ? "approvalOutdated" : `status_${status}`;
  return box("stack tight",
    h("p", { class: "alert calm" }, t(note)),
    minutesProgress(editions),
    rewrite === "failed" && h("p", { class: "alert" }, t("rewriteFailed")),
    readers(view, editions));
}

/** @param {Editions} editions */
function minutesProgress({ progress }) {
  if (!progress) return null;
  const { stage, part, parts, words, waiting } = progress;
  // The later stages count as one more part, and the current part as half done.
  const value = ((stage === "notes" ? part : parts + 1) - 0.5) / (parts + 1);
  return box("minutes-progress stack tight",
    // Screen readers announce only the stage. The word count changes every few seconds.
    h("p", { role: "status" }, t(`minutesStage_${stage}`, { part, parts })),
    h("progress", { value, "aria-label": t("minutesProgress") }),
    hint(waiting ? t("minutesWaiting") : t("minutesWords", { n: words })));
}

/** @param {Item} item */
function formatsOf({ export: exported, formats }) {
  const zone = new URLSearchParams({ zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
  return [...exported ? [{ format: "odt", url: `${exported}?${zone}` }] : [], ...formats ?? []];
}

/**
 * @param {FilesView} view
 * @param {Editions} editions
 * @param {{format: string, url: string}} file
 */
function downloadButton({ loop, feedbackOf }, editions, file) {
  const format = FORMAT_NAMES[file.format] ?? file.format.toUpperCase();
  const title = t("downloadAs", { name: nameOfFile(editions.original), format });
  const props = { key: file.format, class: "download small", icon: "download", "aria-label": title, title };
  return actionButton(feedbackOf(editions.original.id), format, props, () => loop.perform(download, editions, file));
}
