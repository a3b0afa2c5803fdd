// @ts-check
// Decides which tiles are on which page of the grid. It does not change the page.
import { microphoneOff } from "../../client/roster.js";

const SPEAKER_TIMEOUT = 30000; // ms for which a participant who has spoken outranks all who have not

/** Claims to a seat on the first page. Each outweighs the sum of the lesser ones. */
const Claim = { MICROPHONE: 1, CAMERA: 2, HAND: 4, SCREEN: 8, SPEAKER: 16 };

/**
 * @typedef {object} Picture the content of a tile
 * @property {string} key
 * @property {string} sid the video track, or "" if the camera is off
 * @property {boolean} screen
 * @property {boolean} mine
 * @property {import("../../participants.js").Person} person
 */

export class Seating {
  page = 0;
  pages = 1;
  /** @type {string[]} */
  #order = [];
  /** @type {Map<string, number>} by key, in ms */
  #spokeAt = new Map();

  /** @param {number} step pages forwards, or backwards if negative; wraps around */
  turn(step) {
    this.page = (this.page + step + this.pages) % this.pages;
  }

  /**
   * Returns the keys of the tiles on the current page.
   * @param {Map<string, Picture>} pictures by key
   * @param {string[]} fixed the keys of the large and the pinned tiles, which are on every page and need no seat
   * @param {number} seats tiles per page
   * @param {number} now ms
   * @returns {string[]}
   */
  update(pictures, fixed, seats, now) {
    for (const [key, { person, screen }] of pictures) if (person.speaking && !screen) this.#spokeAt.set(key, now);
    for (const [key, at] of this.#spokeAt) if (now - at >= SPEAKER_TIMEOUT) this.#spokeAt.delete(key);
    this.#order = [...new Set([...this.#order.filter((key) => pictures.has(key)), ...pictures.keys()])];
    const seated = () => this.#order.filter((key) => !fixed.includes(key));
    this.pages = Math.max(1, Math.ceil(seated().length / seats));
    this.page = Math.min(this.page, this.pages - 1);
    // On a later page, a promotion would remove the very participant who starts to speak.
    if (this.page === 0) this.#promote(seated().flatMap((key) => pictures.get(key) ?? []), seats);
    return [...fixed, ...seated().slice(this.page * seats, (this.page + 1) * seats)];
  }

  /**
   * Swaps the weakest claims on the first page with stronger ones from other pages. No other tile moves.
   * @param {Picture[]} pictures in seating order
   * @param {number} seats
   */
  #promote(pictures, seats) {
    const claims = pictures.map((picture) => ({ key: picture.key, claim: this.#claim(picture) }));
    const weakest = claims.slice(0, seats).sort((a, b) => a.claim - b.claim);
    const strongest = claims.slice(seats).sort((a, b) => b.claim - a.claim);
    for (const [i, leaving] of weakest.entries()) {
      const entering = strongest.at(i);
      if (!entering || entering.claim <= leaving.claim) return;
      const from = this.#order.indexOf(entering.key), to = this.#order.indexOf(leaving.key);
      this.#order[from] = leaving.key;
      this.#order[to] = entering.key;
    }
  }

  /** @param {Picture} picture */
  #claim({ key, sid, screen, mine, person }) {
    if (screen) return Claim.SCREEN;
    if (mine) return Infinity;
    const spokeAt = this.#spokeAt.get(key);
    if (spokeAt !== undefined) return Claim.SPEAKER + spokeAt;
    return (person.hand ? Claim.HAND : 0) + (sid ? Claim.CAMERA : 0) + (microphoneOff(person) ? 0 : Claim.MICROPHONE);
  }
}
