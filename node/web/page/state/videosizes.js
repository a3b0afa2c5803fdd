// @ts-check
// Decides which videos to receive, and at what size. The node chooses each video's layer from that.
import { Source } from "../client/messages.js";
import { microphoneOff, trackOf } from "../client/participant.js";
import { emit, isDue } from "./effects.js";
import { reconcileStage } from "./stage.js";
import { next } from "./store.js";

/** @import { Size } from "../client/subscriptions.js" */
/** @import { CallState } from "./call.js" */
/** @import { ShownTile } from "./stage.js" */

/**
 * The node sends the next larger layer, which can have four times the pixels. On a full page, small tiles therefore
 * request this share of their size in CSS pixels, and enlarge the video a little.
 */
const CROWDED_SCALE = 0.8;
/** For those tiles, while the participant is muted. */
const LISTENER_FRAME_RATE = 15;
const FULL_SIZE = { width: 7680, height: 4320, fps: 0 };
/** In a call of two, meeting.css crops a wide video to fill the stage, between a square and this ratio. */
const WIDEST_CROP = 2.25;
/**
 * In ms. Cameras keep their layers while a screen share starts. Their tiles shrink at that moment, and a lower layer
 * needs a keyframe, which would compete with the screen's first frames for the presenter's CPU and uplink. The time
 * covers the negotiations and those frames. The node still reacts to a slow downlink.
 */
const HOLD_TIME = 2500;
/** In px. About what the header, the toolbar and the margins take from the window. */
const FRAME = { width: 24, height: 140 };

/**
 * Requests the videos that the first screen will probably show, as soon as the node has listed the participants. Their
 * negotiation then runs while the peer connections are set up.
 * @param {CallState} state of a call that the user has yet to enter
 * @param {Readonly<CallState>} before
 */
export function anticipateSizes(state, before) {
  const { window: { width, height }, room } = state;
  if (room.self.sid === before.room.self.sid || width <= FRAME.width || height <= FRAME.height) return;
  state.stage.sizes = next(state, (guess) => {
    Object.assign(guess.window, { gridWidth: width - FRAME.width, gridHeight: height - FRAME.height });
    reconcileStage(guess, before);
    reconcileSizes(guess, before);
  }).stage.sizes;
  emit(state, { type: "watch" });
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileSizes(state, before) {
  const { stage, room } = state, requested = before.stage.sizes;
  if (!state.window.gridWidth) return;
  if (stage.screenStaged && !before.stage.screenStaged) stage.holdUntil = state.now + HOLD_TIME;
  const holding = !isDue(state, stage.holdUntil);
  /** @type {Map<string, Size>} */
  const sizes = new Map();
  for (const tile of stage.tiles.filter(({ received }) => received)) {
    // A camera that is turned off keeps its subscription, and so returns without a negotiation.
    const sid = tile.sid || (trackOf(tile.participant, Source.CAMERA)?.sid ?? ""), last = requested.get(sid);
    if (!tile.sid && !last) continue;
    const size = sizeOf(state, tile);
    sizes.set(sid, last && holding && size.width > 0 && size.width < last.width ? last : size);
  }
  const same = sizes.size === requested.size && [...sizes].every(([sid, size]) => equal(size, requested.get(sid)));
  if (same && room.self.sid === before.room.self.sid) return;
  stage.sizes = sizes;
  emit(state, { type: "watch" });
}

/** @type {(a: Size, b: Size | undefined) => boolean} */
const equal = (a, b) => a.width === b?.width && a.height === b.height && a.fps === b.fps;

/**
 * @param {Readonly<CallState>} state
 * @param {ShownTile} tile
 * @returns {Size} with a width of 0 while the user cannot see it
 */
function sizeOf({ stage, window, panel }, { key, screen, big, pinned, participant }) {
  const visible = window.floating || (!window.hidden && !(window.narrow && panel));
  // A screen's lower layer is made for slow lines, whatever the size of the stage.
  if (visible && screen && big) return FULL_SIZE;
  const { width, height } = (big && stage.layout.big) || stage.layout.tile;
  const cropped = big && stage.pair && stage.shapes.get(key) !== "upright";
  const crowded = stage.seating.pages > 1 && !big && !pinned;
  const scale = !visible ? 0 : crowded ? CROWDED_SCALE : window.pixelRatio;
  return {
    width: Math.round((cropped ? Math.min(width, height * WIDEST_CROP) : width) * scale),
    height: Math.round((cropped ? Math.min(height, width) : height) * scale),
    fps: crowded && microphoneOff(participant) ? LISTENER_FRAME_RATE : 0,
  };
}
