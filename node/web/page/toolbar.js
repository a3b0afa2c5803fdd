// @ts-check
// Decides which controls are in the toolbar. On a phone, it has room for six, and the others move to the More menu.
import { byId } from "./dom.js";

/** The same as in controls.css. */
const COMPACT = "(max-width: 47.99rem), (max-height: 30rem)";
/**
 * The places beside More and Leave. Each takes the first of its controls that is available, so that the others stay
 * where they are when a webinar's attendee is given a microphone and a camera.
 */
const COMPACT_SEATS = [["microphone", "react"], ["camera", "people-toggle"], ["hand"], ["chat-toggle"]];
/** In their order. "tools-extra" contains those of an extension. */
const MOVABLE = [
  "microphone", "microphone-options", "camera", "camera-options", "screen", "subtitles-toggle", "hand", "react",
  "people-toggle", "chat-toggle", "tools-extra",
];

/**
 * @param {string[]} available the IDs of the controls that are not hidden
 * @param {boolean} compact
 * @returns {string[]} the IDs of those that stay in the toolbar, hidden or not
 */
export const seated = (available, compact) =>
  compact ? COMPACT_SEATS.flatMap((ids) => ids.find((id) => available.includes(id)) ?? []) : MOVABLE;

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
    byId("more").before(...ids.map(byId));
    byId("more-menu").prepend(...moved.map(byId));
    if (focused?.id && focused !== document.activeElement) reachable(focused.id).focus(); // a move drops the focus
  }
}
