// The table's figures, from a viewer's statistics and decoded frames.

/** @typedef {{at: number, height: number}} Frame A decoded frame; at is in milliseconds. */

/** @typedef {{at: number, stats: Record<string, any>[]}} Sample The result of getStats at a time. */

// The browser counts a frame interval of three times the average, and at least 150 ms above it, as a freeze.
const FREEZE_MS = 200;

/**
 * Seconds for which the video was frozen between two samples: the browser's own totalFreezesDuration and
 * totalPausesDuration, plus a freeze that has not ended, which it does not count yet.
 * @param {Sample} first
 * @param {Sample} last
 * @param {Frame[]} frames
 * @returns {number}
 */
export function stalled(first, last, frames) {
  const counted = ({ stats }) => stats.reduce((sum, s) => sum + (s.totalFreezesDuration ?? 0) + (s.totalPausesDuration ?? 0), 0);
  const open = last.at - frames.findLast((f) => f.at <= last.at).at;
  return counted(last) - counted(first) + (open > FREEZE_MS ? open / 1000 : 0);
}

/**
 * Seconds after from until the first of a second's worth of consecutive frames of the full height; null for never.
 * @param {Frame[]} frames
 * @param {number} from
 * @param {{height: number, frameRate: number}} camera
 * @returns {number | null}
 */
export function recovered(frames, from, camera) {
  let run = [];
  for (const frame of frames.filter((f) => f.at > from)) {
    // Frames that were buffered before an outage are followed by a gap, and do not count.
    if (frame.height < camera.height || frame.at - run.at(-1)?.at > 500) run = [];
    if (frame.height >= camera.height && run.push(frame) === camera.frameRate) return (run[0].at - from) / 1000;
  }
  return null;
}

/**
 * The frame rate and mean height between from and to: what a low stall time has cost.
 * @param {Frame[]} frames
 * @param {number} from
 * @param {number} to
 * @returns {{fps: number, height: number}}
 */
export function quality(frames, from, to) {
  const shown = frames.filter((f) => f.at >= from && f.at < to);
  return { fps: (1000 * shown.length) / (to - from), height: shown.reduce((sum, f) => sum + f.height, 0) / (shown.length || 1) };
}
