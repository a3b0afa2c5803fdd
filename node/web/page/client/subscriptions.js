// @ts-check
// Decides which tracks to receive: the video on screen, and audio. Each subscription takes an m-line and a decoder, and
// slows every later negotiation, so in a large meeting the node switches the speakers onto a few shared streams.
import { TrackType } from "./messages.js";

/**
 * With more audio tracks, the page requests shared streams. On a node without them, it subscribes to the open microphones
 * and keeps this many muted ones.
 */
const MUTED_LIMIT = 16;
/** The track priority for which the node negotiates immediately, instead of waiting for more changes. */
const URGENT = 1;

/**
 * @typedef {{sid: string, type: number, muted: boolean}} Track
 * @typedef {{width: number, height: number, fps: number}} Size a width of 0 pauses the video; 0 fps means unlimited
 */

/** The state of one session's subscriptions. Its methods return the signalling requests to send. */
export class Subscriptions {
  /** @type {Set<string>} the most recently open microphone last */
  #audio = new Set();
  /** @type {Set<string> | null} the audio tracks at the previous call of hear */
  #known = null;
  /** @type {Map<string, Size>} */
  #video = new Map();
  #sharable = false;
  #crowded = false;
  #shared = false;
  /** While it is off, #audio and #shared keep what to subscribe to again. */
  #audioOn = true;

  /**
   * Call this for each new socket, before hear.
   * @param {{sharedAudio: boolean, fullRoster: boolean}} features
   */
  connected(features) {
    this.#sharable = features.sharedAudio;
    this.#crowded = features.fullRoster;
    this.#shared &&= this.#sharable;
  }

  /**
   * @param {Map<string, MediaStreamTrack>} media the negotiated tracks, by sid
   * @returns {MediaStreamTrack[]} those to play
   */
  audible(media) {
    if (!this.#audioOn) return [];
    return [...media].filter(([sid, { kind }]) => kind === "audio" && (this.#shared || this.#audio.has(sid))).map(([, track]) => track);
  }

  /** @param {string} sid */
  has(sid) {
    return (this.#audioOn && this.#audio.has(sid)) || this.#video.has(sid);
  }

  /**
   * @param {Track[]} tracks all tracks of the other participants
   * @param {boolean} [hurry] newcomers are as urgent as those who unmute
   * @returns {object[]}
   */
  hear(tracks, hurry = false) {
    if (this.#shared || !this.#audioOn) return [];
    const audio = tracks.filter((track) => track.type === TrackType.AUDIO), before = this.#audio;
    this.#shared = this.#sharable && (this.#crowded || audio.length > MUTED_LIMIT);
    if (this.#shared) return [{ sharedAudio: { enabled: true } }];
    const open = audio.filter((track) => !track.muted).map((track) => track.sid);
    const muted = new Set(audio.filter((track) => track.muted).map((track) => track.sid));
    const spare = audio.length <= MUTED_LIMIT ? muted : [...before].filter((sid) => muted.has(sid)).slice(-MUTED_LIMIT);
    this.#audio = new Set([...spare, ...open]);
    // A participant who unmutes is about to speak. Newcomers can share a negotiation.
    const urgent = open.filter((sid) => !before.has(sid) && (hurry || (this.#known?.has(sid) ?? true)));
    this.#known = new Set(audio.map((track) => track.sid));
    return [
      ...subscription([...before].filter((sid) => muted.has(sid) && !this.#audio.has(sid)), false),
      ...(urgent.length ? [{ trackSetting: { trackSids: urgent, priority: URGENT } }] : []),
      ...subscription([...this.#audio].filter((sid) => !before.has(sid)), true),
    ];
  }

  /**
   * Stops all audio, or restores it. Call hear afterwards, for the tracks that have been published meanwhile.
   * @param {boolean} on
   * @param {Track[]} tracks all tracks of the other participants
   * @returns {object[]}
   */
  receiveAudio(on, tracks) {
    if (on === this.#audioOn) return [];
    this.#audioOn = on;
    return this.#switchAudio(tracks);
  }

  /**
   * The node keeps an unsubscribed microphone off the shared streams, so each needs its subscription again.
   * @param {Track[]} tracks
   */
  #switchAudio(tracks) {
    const sids = tracks.map(({ sid }) => sid).filter((sid) => this.#audio.has(sid));
    return [...this.#shared ? [{ sharedAudio: { enabled: this.#audioOn } }] : [], ...subscription(sids, this.#audioOn)];
  }

  /**
   * @param {Map<string, Size>} sizes the videos on screen, by track sid
   * @returns {object[]}
   */
  watch(sizes) {
    const before = this.#video;
    this.#video = sizes;
    const resized = [...sizes].filter(([sid, size]) => describe(before.get(sid)) !== describe(size));
    // Sizes precede the subscription, so that the first keyframe is of the right layer.
    return [
      ...subscription([...before.keys()].filter((sid) => !sizes.has(sid)), false),
      ...settings(resized),
      ...subscription([...sizes.keys()].filter((sid) => !before.has(sid)), true),
    ];
  }

  /** The sharedAudio field of a SyncState. */
  get shared() { return this.#shared && this.#audioOn; }

  /** The subscription field of a SyncState. */
  get state() {
    return { trackSids: [...this.#audioOn ? this.#audio : [], ...this.#video.keys()], subscribe: true };
  }

  /**
   * Repeats what a SyncState cannot express, because requests may have been lost with the connection.
   * @param {Track[]} tracks all tracks of the other participants
   * @returns {object[]}
   */
  resumed(tracks) {
    // Unsubscribing from a microphone would keep it off the shared streams, now or later.
    const unwanted = tracks.filter(({ sid, type }) => !this.has(sid) && !(this.#sharable && type === TrackType.AUDIO));
    return [
      ...this.#audioOn ? [] : this.#switchAudio(tracks),
      ...subscription(unwanted.map((track) => track.sid), false), ...settings([...this.#video]),
    ];
  }
}

/** @param {Size} [size] */
function describe(size) {
  return size ? `${size.width}x${size.height}@${size.fps}` : "";
}

/**
 * @param {string[]} trackSids
 * @param {boolean} subscribe
 */
function subscription(trackSids, subscribe) {
  return trackSids.length ? [{ subscription: { trackSids, subscribe } }] : [];
}

/**
 * Returns one request for each distinct size, which keeps a window that is being resized below the node's message rate.
 * @param {[string, Size][]} videos
 */
function settings(videos) {
  /** @type {Map<string, Size & {trackSids: string[]}>} */
  const groups = new Map();
  for (const [sid, size] of videos) {
    const key = describe(size);
    groups.set(key, { ...size, trackSids: [...groups.get(key)?.trackSids ?? [], sid] });
  }
  return [...groups.values()].map((group) => ({ trackSetting: { ...group, disabled: !group.width, priority: URGENT } }));
}
