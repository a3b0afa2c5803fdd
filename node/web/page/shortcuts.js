// @ts-check
// Maps keys to the buttons of the meeting.

/** @type {Record<string, string>} with Ctrl, or Command on Apple's systems. Screen readers pass these to the page. */
const WITH_MODIFIER = { d: "microphone", e: "camera", "shift+h": "hand", "shift+m": "chat-toggle" };

/** @type {Record<string, string>} only on request, because text that misses the chat box would press them (WCAG 2.1.4) */
const SINGLE = {
  m: "microphone", v: "camera", s: "screen", h: "hand", r: "react", c: "chat-toggle", g: "view", n: "network-toggle",
  p: "people-toggle", t: "subtitles-toggle",
};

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
 * @param {boolean} apple
 * @returns {[string, string][]} each button's ID and its aria-keyshortcuts
 */
export const shortcutNames = (apple) =>
  Object.entries(WITH_MODIFIER).map(([keys, id]) => [id, `${apple ? "Meta" : "Control"}+${keys.replace(/\b\w/g, (letter) => letter.toUpperCase())}`]);
