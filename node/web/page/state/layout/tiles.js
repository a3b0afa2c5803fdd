// @ts-check
// What there is to show: one tile for each participant, with or without a camera, and one for each shared screen.
import { Source, TrackType } from "../../client/messages.js";
import { trackOf } from "../../client/participant.js";

/** @import { Participant } from "../../client/participant.js" */

/**
 * @typedef {object} Tile
 * @property {string} key the identity, followed for a screen by its track
 * @property {string} sid the video track, or "" if the camera is off
 * @property {boolean} screen
 * @property {boolean} mine
 * @property {number} since when a screen's sharing started, in µs
 * @property {Participant} participant
 */

/**
 * @param {Participant[]} participants
 * @param {Participant} self
 * @returns {Map<string, Tile>} by key
 */
export function tilesOf(participants, self) {
  const tiles = new Map();
  for (const participant of participants) {
    const { identity, tracks } = participant, mine = participant === self;
    for (const { sid, version } of tracks.filter(isSharedScreen)) {
      const key = `${identity}/${sid}`;
      tiles.set(key, { key, sid, screen: true, mine, since: version?.unixMicro ?? 0, participant });
    }
    const camera = trackOf(participant, Source.CAMERA), sid = camera && !camera.muted ? camera.sid : "";
    tiles.set(identity, { key: identity, sid, screen: false, mine, since: 0, participant });
  }
  return tiles;
}

/** @param {Participant["tracks"][number]} track */
export const isSharedScreen = ({ type, source, muted }) =>
  type === TrackType.VIDEO && source === Source.SCREEN_SHARE && !muted;
