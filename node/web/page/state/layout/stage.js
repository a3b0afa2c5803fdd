// Computes which tile is large, and the size of each. It does not change the page.

export const GAP = 8; // px, as in the style sheet
export const RATIO = 16 / 9;
const SMALL = 200; // px, the width of a tile next to the large one
const GRID_WIDTH = 280; // px, the least width of a tile in the grid, unless that leaves a single column
const PHONE_AREA = 300000; // px²; a smaller grid is assumed to be on a phone
const TILE_LIMIT = 16, PHONE_TILE_LIMIT = 6; // videos to decode at a time
const HOLD = 2000; // ms that a speaker stays large, so that a cough does not take the stage

// largest returns the largest width at which all tiles fit into a box without scrolling.
function largest(count, width, height, ratio) {
  let best = 0;
  for (let columns = 1; columns <= count; columns++) {
    const rows = Math.ceil(count / columns);
    const w = Math.min((width - GAP * (columns - 1)) / columns, ((height - GAP * (rows - 1)) / rows) * ratio);
    best = Math.max(best, w);
  }
  return best;
}

const fit = (space, size) => Math.max(1, Math.floor((space + GAP) / (size + GAP)));

// arrange returns the sizes of count tiles in a box, and how many small ones (seats) a page has. They are all equal, or
// one is large with the others in a column beside it or in a row below, whichever makes it larger. There are at least
// two seats, for the user and a speaker.
export function arrange(count, width, height, staged) {
  const half = Math.floor((width - GAP) / 2), limit = width * height < PHONE_AREA ? PHONE_TILE_LIMIT : TILE_LIMIT;
  const size = (w, h) => ({ width: Math.max(1, Math.floor(w)), height: Math.max(1, Math.floor(h)) });
  if (!staged) {
    const least = Math.min(limit === PHONE_TILE_LIMIT ? SMALL : GRID_WIDTH, half);
    const seats = Math.max(2, Math.min(limit, fit(width, least) * fit(height, least / RATIO)));
    // In portrait orientation, two columns of tiles grow up to squares to fill the height.
    const shown = Math.min(count, seats), rowHeight = (height + GAP) / Math.ceil(shown / 2) - GAP;
    const ratio = height > width && shown > 3 ? Math.min(RATIO, Math.max(1, half / rowHeight)) : RATIO;
    const tile = largest(shown, width, height, ratio);
    return { seats, side: false, tile: size(tile, tile / ratio) };
  }
  const small = Math.min(SMALL, half, ((height - GAP) / 2) * RATIO), tile = size(small, small / RATIO);
  if (count === 1) return { seats: 2, side: false, tile, big: size(width, height) };
  const beside = width - tile.width - GAP, above = height - tile.height - GAP;
  const side = Math.min(beside, height * RATIO) >= Math.min(width, above * RATIO);
  const seats = Math.max(2, Math.min(limit - 1, side ? fit(height, tile.height) : fit(width, tile.width)));
  return { seats, side, tile, big: side ? size(beside, height) : size(width, above) };
}

// Spotlight selects the person to show large.
export class Spotlight {
  constructor() {
    this.who = ""; // identity
    this.since = 0;
  }

  // follow gets the other participants and returns the identity to show large: the
  // one who speaks, or the last who did, or the first.
  follow(people, now) {
    const held = people.find((p) => p.identity === this.who);
    const loudest = people.filter((p) => p.speaking).sort((a, b) => b.level - a.level)[0];
    let next = held || people[0];
    if (loudest && !(held && held.speaking) && (!held || now - this.since >= HOLD)) next = loudest;
    const identity = next ? next.identity : "";
    if (identity !== this.who) {
      this.who = identity;
      this.since = now;
    }
    return identity;
  }
}

// large returns the key of the tile to show large, of a list of {key, screen, since}: the
// pinned one, or the newest shared screen, or in the speaker view who speaks, or "" if none is large.
export function large(pictures, { pinned, view, speaker }) {
  const keys = pictures.map((p) => p.key);
  if (keys.includes(pinned)) return pinned;
  const screen = pictures.filter((p) => p.screen).sort((a, b) => a.since - b.since).at(-1);
  if (screen) return screen.key;
  if (view !== "speaker") return "";
  return keys.includes(speaker) ? speaker : keys[0] || "";
}
