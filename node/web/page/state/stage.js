// @ts-check
// The tiles on screen. reconcileStage derives them in this order, with the arithmetic in the directory "layout":
// 1. tiles.js lists a tile for each participant and each shared screen.
// 2. pins.js, pair.js and stage.js choose the large one, if any.
// 3. pair.js, pinnedlayout.js or stage.js computes the sizes, and how many tiles fit.
// 4. seating.js chooses those of the current page.
import { microphoneOff } from "../client/participant.js";
import { t } from "../i18n.js";
import { emit, justEntered } from "./effects.js";
import { arrangePair, partnerOf } from "./layout/pair.js";
import { isSharedScreen, tilesOf } from "./layout/tiles.js";
import { arrangePinned } from "./layout/pinnedlayout.js";
import { NO_PINS, PIN_LIMIT, followPins, isPinned, pinsBeside, stagedPin, withPinToggled } from "./layout/pins.js";
import { NO_SEATING, seat } from "./layout/seating.js";
import { Spotlight, arrange, large } from "./layout/stage.js";
import { captionOf } from "./names.js";
import { notify } from "./notices.js";
import { onlyListens } from "./permissions.js";
import { isCompanion } from "./silence.js";

/** @import { CallState } from "./call.js" */
/** @import { Tile } from "./layout/tiles.js" */

/**
 * @typedef {Tile & {big: boolean, pinned: boolean, received: boolean}} ShownTile received is false for the user's own,
 *   and for a camera that they do without
 * @typedef {{width: number, height: number}} Box in px
 *
 * @typedef {object} Stage
 * @property {import("./layout/pins.js").Pins} pins
 * @property {import("./layout/seating.js").Seating} seating
 * @property {{who: string, since: number}} spotlight the participant whom the speaker view shows large
 * @property {boolean | null} expand the user's choice for a shared screen, until the phone is turned or the sharing
 *   ends
 * @property {number} zoom of a shared screen
 * @property {ReadonlyMap<string, "wide" | "upright">} shapes of the videos that have a frame, by the key of their tile
 * @property {Map<string, Tile>} allTiles of all pages, by key. reconcileStage derives this and the rest.
 * @property {ShownTile[]} tiles of the current page
 * @property {{side: boolean, tile: Box, big?: Box}} layout
 * @property {boolean} pair the layout is that of a call of two
 * @property {boolean} screenStaged the large tile is a shared screen
 * @property {string} presented the key of the large tile if it is another participant's screen, or ""
 * @property {boolean} expanded that screen fills the window
 * @property {string[]} floating the keys of the tiles in picture-in-picture
 * @property {Map<string, import("../client/subscriptions.js").Size>} sizes of the videos to receive; see videosizes.js
 * @property {number} holdUntil see there too
 */

export const ZOOM_LIMIT = 4;
/** The tiles that fit in picture-in-picture. */
const FLOATING_LIMIT = 4;

/** @returns {Stage} */
export const initialStage = () => ({
  pins: NO_PINS, seating: NO_SEATING, spotlight: { who: "", since: 0 }, expand: null, zoom: 1, shapes: new Map(),
  allTiles: new Map(), tiles: [], layout: { side: false, tile: { width: 0, height: 0 } }, pair: false,
  screenStaged: false, presented: "", expanded: false, floating: [], sizes: new Map(), holdUntil: 0,
});

/** @param {CallState} state */
export function toggleView(state) {
  const view = state.preferences.view = state.preferences.view === "speaker" ? "grid" : "speaker";
  notify(state, t(view === "speaker" ? "nowSpeaker" : "nowGrid"));
}

/**
 * @param {CallState} state
 * @param {string} key of a tile
 */
export function togglePin(state, key) {
  const { stage } = state, tile = stage.allTiles.get(key);
  if (!tile) return;
  const pins = withPinToggled(stage.pins, tile), name = captionOf(tile.participant.name, tile);
  stage.pins = pins ?? stage.pins;
  notify(state, t(!pins ? "pinLimit" : isPinned(pins, key) ? "nowPinned" : "nowUnpinned", { name, n: PIN_LIMIT }));
}

/**
 * @param {CallState} state
 * @param {number} step pages forwards, or backwards if negative; wraps around
 */
export function turnPage({ stage }, step) {
  const { page, pages } = stage.seating;
  stage.seating = { ...stage.seating, page: (page + step + pages) % pages };
}

/**
 * @param {CallState} state
 * @param {boolean | null} expand null leaves it to the phone's orientation
 */
export function expandScreen(state, expand) {
  state.stage.expand = expand;
  emit(state, { type: "fullScreen", on: Boolean(expand) });
}

/**
 * @param {CallState} state
 * @param {number} factor
 */
export function zoomBy({ stage }, factor) {
  stage.zoom = Math.min(ZOOM_LIMIT, Math.max(1, stage.zoom * factor));
}

/**
 * @param {CallState} state
 * @param {string} key of a tile
 * @param {Box} frame of its video, which is empty until the first one has arrived
 */
export function setShape({ stage }, key, { width, height }) {
  const shapes = new Map(stage.shapes);
  if (width) shapes.set(key, height > width ? "upright" : "wide");
  else shapes.delete(key);
  stage.shapes = shapes;
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileStage(state, before) {
  const { stage, room, window, preferences, now } = state;
  const participants = [...room.participants.values()].filter((participant) => !onlyListens(participant));
  const allTiles = stage.allTiles = tilesOf(participants, room.self);
  for (const tile of allTiles.values()) if (isIdleCompanion(tile)) allTiles.delete(tile.key);
  // A call of two keeps its layout without the inset, so the hidden tile still counts here.
  const other = partnerOf([...allTiles.values()]);
  if (preferences.selfViewHidden) allTiles.delete(room.self.identity);
  const all = [...allTiles.values()];
  const pins = stage.pins = followPins(stage.pins, allTiles), pinned = stagedPin(pins, allTiles);

  const spotlight = Object.assign(new Spotlight(), stage.spotlight);
  const speaker = spotlight.follow(participants.filter((participant) => participant !== room.self), now);
  stage.spotlight = { ...spotlight };
  const partner = pinned ? "" : other;
  /** @type {string} */
  const staged = partner || large(all, { pinned, view: preferences.view, speaker });
  followPresentation(state, before, allTiles.get(staged));

  const beside = pinsBeside(pins, staged), fixed = staged ? [staged, ...beside] : beside;
  const count = stage.expanded ? fixed.length : allTiles.size, { gridWidth: width, gridHeight: height } = window;
  const layout = partner ? arrangePair(width, height)
    : staged && beside.length ? arrangePinned(Math.min(count - 1, beside.length + 1), width, height)
    : arrange(count, width, height, Boolean(staged));
  Object.assign(stage, { layout, pair: Boolean(partner) });
  const seats = Math.max(1, layout.seats - beside.length);
  if (!stage.expanded) stage.seating = seat(stage.seating, allTiles, fixed, seats, now);

  const shown = (stage.expanded ? fixed : stage.seating.shown).flatMap((key) => allTiles.get(key) ?? []);
  const cameras = !preferences.lowBandwidth && !isCompanion(state);
  stage.tiles = shown.map((tile) => {
    const { key, screen, mine } = tile;
    const wanted = screen || cameras || pins.interpreters.includes(key);
    return { ...tile, big: key === staged, pinned: isPinned(pins, key), received: wanted && !mine };
  });
  const shapes = [...stage.shapes].filter(([key]) => stage.tiles.some((tile) => tile.key === key));
  if (shapes.length < stage.shapes.size) stage.shapes = new Map(shapes);
  stage.floating = window.floating ? floatingKeys(stage) : [];
}

/**
 * The room's camera shows those who sit there, and a full table would fill the grid with avatars. A client that sets
 * the attribute and still speaks keeps its tile.
 * @param {Tile} tile
 */
const isIdleCompanion = ({ sid, mine, participant }) =>
  participant.companion !== "" && !sid && !mine && !participant.hand && microphoneOff(participant);

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 * @param {Tile | undefined} staged
 */
function followPresentation(state, before, staged) {
  const { stage, window } = state;
  stage.screenStaged = Boolean(staged?.screen);
  stage.presented = staged?.screen && !staged.mine ? staged.key : "";
  if (stage.presented !== before.stage.presented) stage.zoom = 1;
  const turned = window.sideways !== before.window.sideways && !stage.expand;
  if (stage.expand !== null && (turned || !stage.presented)) expandScreen(state, null);
  stage.expanded = stage.presented !== "" && (stage.expand ?? window.sideways);
}

/**
 * Chooses among the other participants' tiles: the pinned first, then new speakers, then those that were there.
 * @param {Stage} stage
 */
function floatingKeys({ tiles, floating }) {
  /** @param {(tile: ShownTile) => unknown} applies */
  const keys = (applies) => tiles.filter((tile) => !tile.mine && applies(tile)).map(({ key }) => key);
  const all = keys(() => true), kept = floating.filter((key) => all.includes(key));
  const entering = keys(({ key, big, screen, participant }) =>
    (big || (participant.speaking && !screen)) && !kept.includes(key));
  return [...new Set([...keys(({ pinned }) => pinned), ...entering, ...kept, ...all])].slice(0, FLOATING_LIMIT);
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function announcePresenter(state, before) {
  const { participants, self } = state.room, entered = justEntered(state, before);
  if (participants === before.room.participants && !entered) return;
  const presenter = [...participants.values()].find((p) => p !== self && p.tracks.some(isSharedScreen)
    && (entered || !before.room.participants.get(p.identity)?.tracks.some(isSharedScreen)));
  if (presenter) notify(state, t("presents", { name: presenter.name }), { important: entered });
}
