// @ts-check
// Decides which tiles are on which page of the grid.
import { microphoneOff } from "../../client/participant.js";

/** @import { Tile } from "./tiles.js" */

/**
 * @typedef {object} Seating
 * @property {number} page from 0
 * @property {number} pages
 * @property {string[]} shown the keys of the tiles on the current page
 * @property {string[]} order the keys of all tiles
 * @property {ReadonlyMap<string, number>} spokeAt by key, in ms
 */

/** In ms, for which a participant who has spoken outranks all who have not. */
const SPEAKER_TIMEOUT = 30_000;

/** Claims to a seat on the first page. Each outweighs the sum of the lesser ones. */
const Claim = { MICROPHONE: 1, CAMERA: 2, HAND: 4, SCREEN: 8, SPEAKER: 16 };

/** @type {Seating} */
export const NO_SEATING = { page: 0, pages: 1, shown: [], order: [], spokeAt: new Map() };

/**
 * @param {Seating} before
 * @param {Map<string, Tile>} tiles by key
 * @param {string[]} fixed the keys of the large and the pinned tiles, which are on every page and need no seat
 * @param {number} seats tiles per page
 * @param {number} now in ms
 * @returns {Seating}
 */
export function seat(before, tiles, fixed, seats, now) {
  const spokeAt = new Map([...before.spokeAt].filter(([, at]) => now - at < SPEAKER_TIMEOUT));
  for (const { key, participant, screen } of tiles.values()) {
    if (participant.speaking && !screen) spokeAt.set(key, now);
  }
  const order = [...new Set([...before.order.filter((key) => tiles.has(key)), ...tiles.keys()])];
  const seated = () => order.filter((key) => !fixed.includes(key));
  const pages = Math.max(1, Math.ceil(seated().length / seats)), page = Math.min(before.page, pages - 1);
  // On a later page, a promotion would remove the very participant who starts to speak.
  if (page === 0 && pages > 1) {
    const claims = seated()
      .map((key) => ({ key, claim: claimOf(/** @type {Tile} */ (tiles.get(key)), spokeAt) }));
    promote(order, claims, seats);
  }
  return { page, pages, order, spokeAt, shown: [...fixed, ...seated().slice(page * seats, (page + 1) * seats)] };
}

/**
 * Swaps the weakest claims on the first page with stronger ones from other pages. No other tile moves.
 * @param {string[]} order is changed
 * @param {{key: string, claim: number}[]} claims in that order
 * @param {number} seats
 */
function promote(order, claims, seats) {
  const weakest = claims.slice(0, seats).sort((a, b) => a.claim - b.claim);
  const strongest = claims.slice(seats).filter(({ claim }) => claim > weakest[0].claim)
    .sort((a, b) => b.claim - a.claim);
  for (const [i, leaving] of weakest.entries()) {
    const entering = strongest.at(i);
    if (!entering || entering.claim <= leaving.claim) return;
    const from = order.indexOf(entering.key), to = order.indexOf(leaving.key);
    order[from] = leaving.key;
    order[to] = entering.key;
  }
}

/**
 * @param {Tile} tile
 * @param {Seating["spokeAt"]} spokeAt
 */
function claimOf({ key, sid, screen, mine, participant }, spokeAt) {
  if (screen) return Claim.SCREEN;
  if (mine) return Infinity;
  const at = spokeAt.get(key);
  if (at !== undefined) return Claim.SPEAKER + at;
  const microphone = microphoneOff(participant) ? 0 : Claim.MICROPHONE;
  return (participant.hand ? Claim.HAND : 0) + (sid ? Claim.CAMERA : 0) + microphone;
}
