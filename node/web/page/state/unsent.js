// @ts-check
// What the user has written in the chat and its readers may not have.
import { t } from "../i18n.js";

/** @import { CallState } from "./call.js" */

/**
 * Returns a sentence for each thing that leaving the call would cut short.
 * @param {Readonly<CallState>} state
 * @returns {string[]}
 */
export function pendingInChat({ chat }) {
  const n = chat.messages.filter(({ delivery }) => delivery !== "" && delivery !== "sent").length;
  return [...chat.draft.trim() || chat.attachment ? [t("pendingDraft")] : [], ...n ? [t("pendingMessages", { n })] : []];
}
