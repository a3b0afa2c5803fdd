// @ts-check
// One recording, transcript or set of minutes, with its player or text, and a host's buttons.
import { fileSize, t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { saveFile } from "../../../web/page/ui/download.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionButton, box, feedbackArea, heading, hint, icon } from "../../../web/page/ui/widgets.js";
import { nameOfFile } from "../state/filecard.js";
import { formatDate, formatDuration } from "../state/format.js";
import { gapText } from "../state/missingmedia.js";
import { editMinutes } from "./minuteseditor.js";
import { player } from "./player.js";
import { readers } from "./readers.js";
import { editTranscript } from "./transcripteditor.js";

/** @import { Editions } from "../state/editions.js" */
/** @import { FileCard } from "../state/filecard.js" */
/** @import { Item } from "../state/timeline.js" */

/** @type {Record<string, string>} */
const FORMAT_NAMES = { md: "Markdown", vtt: "WebVTT", odt: "ODT (LibreOffice, Word)" };

/**
 * A meeting can have hundreds, which stay behind the editor while the host types.
 * @param {FileCard} card
 */
export const fileCard = (card) =>
  memo(card.state.editions.original.id, [card.state, card.feedback.state, card.excerpts?.state], () => draw(card));

/** @param {FileCard} card */
function draw(card) {
  const { editions } = card.state, { original: item, shown, status, rewrite } = editions, { kind, state } = item;
  const retryable = item.deletable && kind === "minutes" && state === "failed";
  return h("div", { class: "file card stack tight", "data-kind": kind, "data-state": state, "data-status": status },
    box("row", box("emblem", icon(kind === "recording" ? "cam" : "document")),
      box("lines", heading("h3", nameOfFile(item)), hint(factsOf(item)))),
    state === "ready" && (kind === "recording" ? player(card) : text(card)),
    state !== "ready" && h("p", { class: ["alert", state !== "failed" && state !== "missing" && "calm"] },
      t(retryable ? "minutesFailed" : `state_${state}`)),
    missingMedia(item),
    state !== "ready" && minutesProgress(editions),
    feedbackArea(card.feedback),
    item.deletable && item.version && rewrite !== "processing" && reviewButtons(card),
    box("row",
      formatsOf(shown).map((file) => downloadButton(card, file)),
      retryable && actionButton(card.feedback, t("retry"), { class: "retry tonal small" }, () => card.retry()),
      item.deletable && deleteButton(card)));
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

/** @param {FileCard} card */
function text(card) {
  const { editions } = card.state, { status, outdated, rewrite } = editions;
  const note = rewrite === "processing" ? "rewriting" : outdated ? "approvalOutdated" : `status_${status}`;
  return box("stack tight",
    h("p", { class: "alert calm" }, t(note)),
    minutesProgress(editions),
    rewrite === "failed" && h("p", { class: "alert" }, t("rewriteFailed")),
    readers(card));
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

/** @param {FileCard} card */
function reviewButtons(card) {
  const { feedback, context, state: { editions } } = card, { original: { kind }, status } = editions;
  async function approve() {
    const n = await card.countDoubts(editions);
    const agreed = n === 0 || await confirmed(t("approveQuestion"), t("approveDoubts", { n }), t("approve_minutes"));
    if (agreed) await card.review(editions, "approve");
  }
  async function rewrite() {
    const agreed = await confirmed(t("rewriteQuestion"), t("rewriteConsequence"), t("rewrite"));
    if (agreed) await card.review(editions, "rewrite");
  }
  return box("row",
    actionButton(feedback, t(`edit_${kind}`), { class: "edit tonal small" },
      () => (kind === "minutes" ? editMinutes(card) : editTranscript(card))),
    status !== "approved" &&
      actionButton(feedback, t(`approve_${kind}`), { class: "approve tonal small", icon: "done" }, approve),
    kind === "minutes" && context.session.minutes &&
      actionButton(feedback, t("rewrite"), { class: "rewrite small" }, rewrite));
}

/** @param {Item} item */
function formatsOf({ export: exported, formats }) {
  const zone = new URLSearchParams({ zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
  return [...exported ? [{ format: "odt", url: `${exported}?${zone}` }] : [], ...formats ?? []];
}

/**
 * @param {FileCard} card
 * @param {{format: string, url: string}} file
 */
function downloadButton(card, file) {
  const format = FORMAT_NAMES[file.format] ?? file.format.toUpperCase();
  const title = t("downloadAs", { name: nameOfFile(card.state.editions.original), format });
  const props = { key: file.format, class: "download small", icon: "download", "aria-label": title, title };
  return actionButton(card.feedback, format, props, async () => saveFile(await card.download(file)));
}

/** @param {FileCard} card */
function deleteButton(card) {
  const { original } = card.state.editions, label = t("actionOn", { action: t("delete"), name: nameOfFile(original) });
  const props = { class: "delete plain caution small", icon: "trash", "aria-label": label };
  return actionButton(card.feedback, t("delete"), props, async () => {
    if (await confirmed(t(`delete_${original.kind}`), t("deleteFileConsequence"), t("delete"))) await card.delete();
  });
}
