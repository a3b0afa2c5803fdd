// @ts-check
// Decides which tiles stay on screen. It does not change the page.

/** @import { Picture } from "./seating.js" */

/** With more, the tiles beside a slide are too small to read lips or signs. */
export const PIN_LIMIT = 4;

/** The user's own pins, and the sign-language interpreters, who are pinned until the user unpins them. */
export class Pins {
  /** @type {string[]} keys of tiles, in the order of pinning */
  chosen = [];
  /** @type {string[]} */
  interpreters = [];
  /** @type {Set<string>} */
  #dismissed = new Set();

  /** @param {Map<string, Picture>} pictures by key */
  follow(pictures) {
    this.chosen = this.chosen.filter((key) => pictures.has(key));
    // Interpreters take turns, and the one who rests turns the camera off.
    this.interpreters = [...pictures.values()]
      .filter(({ key, sid, screen, mine, person }) =>
        person.interpreter && sid && !screen && !mine && !this.#dismissed.has(key))
      .map(({ key }) => key);
  }

  /** @param {string} key */
  has(key) { return this.chosen.includes(key) || this.interpreters.includes(key); }

  /**
   * @param {Picture} picture
   * @returns {boolean} false if too many are pinned
   */
  toggle({ key, sid, screen, mine, person }) {
    if (this.has(key)) {
      if (this.interpreters.includes(key)) this.#dismissed.add(key);
      this.chosen = this.chosen.filter((other) => other !== key);
      this.interpreters = this.interpreters.filter((other) => other !== key);
    } else if (person.interpreter && sid && !screen && !mine) {
      this.#dismissed.delete(key);
      this.interpreters.push(key);
    } else if (this.chosen.length < PIN_LIMIT) {
      this.chosen.push(key);
    } else {
      return false;
    }
    return true;
  }

  /**
   * Returns the key of the pinned tile to show large, or "". A shared screen keeps the stage from the cameras.
   * @param {Map<string, Picture>} pictures
   */
  staged(pictures) {
    const presenting = [...pictures.values()].some(({ screen }) => screen);
    return (presenting ? this.chosen.findLast((key) => pictures.get(key)?.screen) : this.chosen[0]) ?? "";
  }

  /**
   * @param {string} stage the key of the large tile
   * @returns {string[]} the others that are on every page
   */
  beside(stage) { return [...new Set([...this.interpreters, ...this.chosen])].filter((key) => key !== stage); }
}
