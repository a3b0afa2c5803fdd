// @ts-check
// The side panels. At most one is open; the focus moves into it, and returns to the toolbar when it closes.
import { t } from "../i18n.js";
import { emit } from "./effects.js";
import { announce, notify } from "./notices.js";

/** @import { CallState } from "./call.js" */

/** @type {Record<string, string>} the key of each panel's title, unless that is the panel's ID */
const TITLES = { people: "participants", chat: "chatTitle", transcript: "transcriptTitle", network: "networkTitle" };

/** @param {string} panel */
export const panelTitle = (panel) => t(TITLES[panel] ?? panel);

/**
 * Returns the ID of the element that gets the focus when a panel opens.
 * @param {string} panel
 */
export const entryOf = (panel) => (panel === "chat" ? "text" : `${panel}-title`);

/**
 * @param {CallState} state
 * @param {string} panel
 */
export function openPanel(state, panel) {
  state.panel = panel;
  emit(state, { type: "focus", ids: [entryOf(panel)] });
}

/** @param {CallState} state */
export function closePanel(state) {
  const { panel } = state;
  if (!panel) return;
  state.panel = "";
  // Chromium sometimes omits the accessibility event for a hidden panel, and Orca then follows the focus silently.
  announce(state, t("panelClosed", { name: panelTitle(panel) }), { polite: true });
  emit(state, { type: "focus", ids: [`${panel}-toggle`, "more"] });
}

/**
 * @param {CallState} state
 * @param {string} panel
 */
export function togglePanel(state, panel) {
  if (state.panel === panel) closePanel(state);
  else openPanel(state, panel);
}

/**
 * The browser's Back closes the panel, as in a phone's apps, but never ends the call.
 * @param {CallState} state
 */
export function goBack(state) {
  if (state.panel) closePanel(state);
  else notify(state, t("backStays"));
}
