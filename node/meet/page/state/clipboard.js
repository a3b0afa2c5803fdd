// @ts-check
// Copies text for the user.
import { t } from "../../../web/page/i18n.js";

/**
 * If the browser refuses, the error contains the text, so that the user can select it.
 * @param {string} text
 * @param {{confirm: (text: string) => void, error: (text: string) => void}} feedback
 */
export async function copy(text, feedback) {
  try {
    await navigator.clipboard.writeText(text);
    feedback.confirm(t("copiedToClipboard"));
  } catch {
    feedback.error(t("copyFailed", { text }));
  }
}
