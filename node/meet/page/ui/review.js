// @ts-check
// A host's controls on a file's card.
import { t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { offerDiscard } from "../../../web/page/ui/drafts.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, button } from "../../../web/page/ui/widgets.js";
import { nameOfFile } from "../state/files.js";
import {
  correctionsKey, deleteFile, hasCorrections, orphansOf, pendingOf, prepareApproval, review,
} from "../state/review.js";
import { editDocument } from "./editordialog.js";

/** @import { Editions } from "../state/editions.js" */
/** @import { HostView } from "./recordings.js" */

/**
 * @param {HostView} view
 * @param {Editions} editions
 * @returns {import("./filecard.js").HostControls}
 */
export function hostControls(view, editions) {
  const { original: { id, deletable, version, kind, state }, rewrite } = editions;
  const unsaved = hasCorrections(view.loop.state, id), retryable = deletable && kind === "minutes" && state === "failed";
  return {
    inputs: [unsaved],
    notice: () => unsaved && unsavedNotice(view, id, t("unsavedCorrections")),
    review: () => deletable && version && rewrite !== "processing" && reviewButtons(view, editions, unsaved),
    removal: () => [
      retryable && actionButton(view.feedbackOf(id), t("retry"), { class: "retry tonal small" },
        () => view.loop.perform(review, editions, "retry")),
      deletable && deleteButton(view, editions),
    ],
  };
}

/**
 * @param {HostView} view
 * @param {string} id of the document
 * @param {string} text
 */
const unsavedNotice = ({ loop }, id, text) =>
  h("div", { key: `unsaved ${id}`, class: "unsaved-corrections alert row spread", "data-focus-fallback": `edit-${id}` },
    h("p", {}, text),
    button(t("discard"), { "data-draft": "discard", class: "small" },
      () => offerDiscard(loop, { key: correctionsKey(id), stored: {} })));

/** @param {HostView} view */
export const orphanNotices = (view) =>
  orphansOf(view.loop.state).map((id) => unsavedNotice(view, id, t("orphanedCorrections")));

/**
 * @param {HostView} view
 * @param {Editions} editions
 * @param {boolean} unsaved
 */
function reviewButtons(view, editions, unsaved) {
  const { loop, context } = view, { original: { id, kind }, status } = editions, feedback = view.feedbackOf(id);
  async function approve() {
    await loop.perform(prepareApproval, editions);
    const pending = () => pendingOf(loop.state, editions, "approve");
    const question = t(kind === "minutes" ? "approveQuestion" : "approveTranscriptQuestion");
    const verb = t(`approve_${kind}`);
    if (pending().length > 0 && !await confirmed(question, t("approveConsequence"), verb, pending)) return;
    await loop.perform(review, editions, "approve");
    context.feedback.confirm(t("approvedNow"));
  }
  async function rewrite() {
    const pending = () => pendingOf(loop.state, editions, "rewrite");
    if (!await confirmed(t("rewriteQuestion"), t("rewriteConsequence"), t("rewrite"), pending)) return;
    await loop.perform(review, editions, "rewrite");
    context.feedback.confirm(t("rewriting"));
  }
  return box("row",
    actionButton(feedback, t(unsaved ? "continueCorrections" : `edit_${kind}`),
      { id: `edit-${id}`, class: "edit tonal small" }, () => editDocument(view, editions)),
    status !== "approved" &&
      actionButton(feedback, t(`approve_${kind}`), { class: "approve tonal small", icon: "done" }, approve),
    kind === "minutes" && context.session.minutes &&
      actionButton(feedback, t("rewrite"), { class: "rewrite small" }, rewrite));
}

/**
 * @param {HostView} view
 * @param {Editions} editions
 */
function deleteButton({ loop, context, feedbackOf }, editions) {
  const { original } = editions, label = t("actionOn", { action: t("delete"), name: nameOfFile(original) });
  const props = { class: "delete plain caution small", icon: "trash", "aria-label": label };
  return actionButton(feedbackOf(original.id), t("delete"), props, async () => {
    const pending = () => pendingOf(loop.state, editions, "delete");
    if (!await confirmed(t(`delete_${original.kind}`), t("deleteFileConsequence"), t("delete"), pending)) return;
    await loop.perform(deleteFile, editions);
    context.feedback.confirm(t("fileDeleted"));
  });
}
