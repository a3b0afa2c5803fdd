// @ts-check
// Maps keys to the buttons of the meeting.
import { platform } from "../../browser/platform.js";

/** @type {Record<string, string>} with Ctrl, or Command on Apple's systems. Screen readers pass these to the page. */
const WITH_MODIFIER = { d: "microphone", e: "camera", "shift+h": "hand", "shift+m": "chat-toggle" };

/** @type {Record<string, string>} only on request, because text that misses the chat box would press them (WCAG 2.1.4) */
const SINGLE = {
  m: "microphone", v: "camera", s: "screen", h: "hand", r: "react", c: "chat-toggle", g: "view", n: "network-toggle",
  p: "people-toggle", t: "subtitles-toggle",
};

const TEXT_ENTRY = "input, textarea, select, dialog[open], [contenteditable]";

/**
 * @param {Pick<KeyboardEvent, "key" | "ctrlKey" | "metaKey" | "altKey" | "shiftKey">} event
 * @param {{apple: boolean, singleKeys: boolean}} options
 * @returns {string | undefined} the ID of a button
 */
export function buttonFor({ key = "", ctrlKey, metaKey, altKey, shiftKey }, { apple, singleKeys }) {
  if (altKey || (apple ? ctrlKey : metaKey)) return undefined; // AltGr+E types the euro sign
  if (ctrlKey || metaKey) return WITH_MODIFIER[(shiftKey ? "shift+" : "") + key.toLowerCase()];
  return singleKeys ? SINGLE[key.toLowerCase()] : undefined;
}

/**
 * Returns the aria-keyshortcuts of a button, if it has one.
 * @param {string} id
 */
export function shortcutOf(id) {
  const keys = Object.keys(WITH_MODIFIER).find((keys) => WITH_MODIFIER[keys] === id);
  return keys && `${platform.apple ? "Meta" : "Control"}+${keys.replace(/\b\w/g, (letter) => letter.toUpperCase())}`;
}

/**
 * Presses the button of a shortcut. Single keys do not count while the user is typing.
 * @param {KeyboardEvent} event
 * @param {boolean} singleKeys the user has enabled them
 */
export function pressShortcut(event, singleKeys) {
  const typing = event.target instanceof Element && event.target.closest(TEXT_ENTRY) !== null;
  const id = buttonFor(event, { apple: platform.apple, singleKeys: singleKeys && !typing });
  const button = id && document.getElementById(id);
  if (!button || button.hidden) return;
  event.preventDefault();
  if (!event.repeat) button.click();
}
