// @ts-check
// Decides which controls are in the toolbar. On a phone, it has room for five, and the others move to the More menu.
import { byId } from "./dom.js";

/** The same as in controls.css. */
const COMPACT = "(max-width: 47.99rem), (max-height: 30rem)";
/** Beside More and Leave. A webinar's audience has no microphone or camera, and gets the next ones. */
const COMPACT_SEATS = 3, PRIORITY = ["microphone", "camera", "chat-toggle", "hand", "react", "people-toggle"];
/** In their order. "tools-extra" contains those of an extension. */
const MOVABLE = [
  "microphone", "microphone-options", "camera", "camera-options", "screen", "hand", "react", "subtitles-toggle",
  "people-toggle", "chat-toggle", "tools-extra",
];

/**
 * @param {string[]} available the IDs of the controls that are not hidden
 * @param {boolean} compact
 * @returns {string[]} the IDs of those that stay in the toolbar, hidden or not
 */
export const seated = (available, compact) =>
  compact ? PRIORITY.filter((id) => available.includes(id)).slice(0, COMPACT_SEATS) : MOVABLE;

/**
 * Returns a control, or the More button while the control is in its menu. Give the focus to this.
 * @param {string} id
 */
export const reachable = (id) => (byId("more-menu").contains(byId(id)) ? byId("more") : byId(id));

export class Toolbar {
  #compact = matchMedia(COMPACT);
  #seats = "";

  /** @param {AbortSignal} signal aborts when the call ends */
  constructor(signal) {
    this.#compact.addEventListener("change", () => this.arrange(), { signal });
  }

  /** Call this after a control was hidden or shown. */
  arrange() {
    const ids = seated(MOVABLE.filter((id) => !byId(id).hidden), this.#compact.matches);
    if (ids.join() === this.#seats) return;
    this.#seats = ids.join();
    const focused = document.activeElement;
    // The options come last, because they are used least.
    const moved = MOVABLE.filter((id) => !ids.includes(id))
      .sort((a, b) => +a.endsWith("-options") - +b.endsWith("-options"));
    byId("more").before(...MOVABLE.filter((id) => ids.includes(id)).map(byId));
    byId("more-menu").prepend(...moved.map(byId));
    if (focused?.id && focused !== document.activeElement) reachable(focused.id).focus(); // a move drops the focus
  }
}
