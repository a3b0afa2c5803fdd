// @ts-check
// Plays tracks: video in a given element, and audio on the chosen speaker.
import { platform } from "../browser/platform.js";

/** Safari has setSinkId, but plays nothing or distorts remote tracks with it. */
export const canChooseSpeaker = () => "setSinkId" in HTMLMediaElement.prototype && !platform.webkit;

/** @param {HTMLMediaElement} element */
const trackOf = ({ srcObject }) => (srcObject instanceof MediaStream && srcObject.getTracks()[0]) || null;

/**
 * A video that is moved in the document, or interrupted by the system, pauses.
 * @param {HTMLVideoElement} video
 */
export function resumeVideo(video) {
  if (video.paused && video.srcObject) video.play().catch(() => {});
}

/**
 * @param {HTMLVideoElement} video
 * @param {MediaStreamTrack | null} track
 */
export function showVideo(video, track) {
  if (trackOf(video) === track) return resumeVideo(video);
  // In low-power mode, Safari covers a video that has autoplay with a play button.
  video.autoplay = !platform.webkit;
  const stream = video.srcObject = track && new MediaStream([track]);
  if (!stream || !(platform.webkit || platform.firefox)) return;
  // These browsers can leave a video black if it was attached before its layout.
  setTimeout(() => {
    if (video.srcObject !== stream) return;
    video.srcObject = stream;
    resumeVideo(video);
  });
}

/**
 * @param {HTMLAudioElement} audio
 * @param {string} speaker
 * @returns {Promise<boolean>} false if the default speaker plays instead
 */
export async function route(audio, speaker) {
  if (!canChooseSpeaker() || audio.sinkId === speaker) return true;
  try {
    await audio.setSinkId(speaker);
    return true;
  } catch {
    await audio.setSinkId("").catch(() => {});
    return false;
  }
}

/** In ms between attempts to restart paused audio. During an alarm or a phone call, the system pauses it again. */
const RESTART_INTERVAL = 1000;

/** The other participants' audio, with one element for each track. */
export class AudioOutput {
  /** Whether the browser waits for a click before it plays. */
  blocked = false;
  /** @type {Map<MediaStreamTrack, HTMLAudioElement>} */
  #elements = new Map();
  #speaker = "";
  #devices = "";
  #failureReported = false;
  /** @type {WeakMap<HTMLAudioElement, Promise<void>>} Chromium ignores setSinkId while an element starts to load, yet reports success */
  #steps = new WeakMap();
  /** iOS plays no new audio on a page that is neither capturing nor playing. */
  #silence = platform.ios ? new AudioContext() : null;
  #silentTracks = this.#silence?.createMediaStreamDestination().stream.getTracks() ?? [];
  #restarts = setInterval(() => this.#restart(), RESTART_INTERVAL);
  #parent;
  #on;

  /**
   * @param {HTMLElement} parent
   * @param {{blocked: () => void, failed: (speaker: string) => void}} on
   */
  constructor(parent, on) {
    this.#parent = parent;
    this.#on = on;
  }

  /**
   * @param {string} speaker
   * @param {string} devices changes when a speaker that has failed may work again
   */
  use(speaker, devices) {
    if (speaker === this.#speaker && devices === this.#devices) return;
    if (speaker !== this.#speaker) this.#failureReported = false;
    this.#speaker = speaker;
    this.#devices = devices;
    this.#elements.forEach((audio, track) => this.#start(audio, track));
  }

  /** @param {MediaStreamTrack[]} tracks */
  play(tracks) {
    const wanted = new Set([...tracks, ...this.#silentTracks]);
    for (const [track, audio] of this.#elements) {
      if (wanted.delete(track)) continue;
      audio.srcObject = null;
      audio.remove();
      this.#elements.delete(track);
    }
    for (const track of wanted) {
      const audio = this.#parent.appendChild(document.createElement("audio"));
      this.#elements.set(track, audio);
      this.#start(audio, track);
    }
  }

  /** Call this on a click, and when the page returns to the foreground. */
  unblock() {
    this.blocked = false;
    this.#silence?.resume();
    this.#elements.forEach((audio) => this.#play(audio));
  }

  /** The system pauses audio for an interruption, and does not restart it. */
  #restart() {
    if (this.#silence && this.#silence.state !== "running") this.#silence.resume().catch(() => {});
    for (const audio of this.#elements.values()) if (audio.paused && audio.srcObject) this.#play(audio);
  }

  close() {
    clearInterval(this.#restarts);
    this.#silence?.close();
    this.#silentTracks = [];
    this.play([]);
  }

  /**
   * @param {HTMLAudioElement} audio
   * @param {MediaStreamTrack} track
   */
  #start(audio, track) {
    this.#steps.set(audio, Promise.resolve(this.#steps.get(audio)).then(async () => {
      const speaker = this.#speaker, routed = await route(audio, speaker);
      if (this.#elements.get(track) !== audio) return;
      if (!routed && !this.#failureReported) this.#on.failed(speaker);
      this.#failureReported = !routed;
      const loading = !audio.srcObject && new Promise((resolve) => { audio.onloadstart = resolve; });
      audio.srcObject ??= new MediaStream([track]);
      this.#play(audio);
      await loading;
    }));
  }

  /** @param {HTMLAudioElement} audio */
  #play(audio) {
    audio.play().then(() => this.#setBlocked([...this.#elements.values()].some(({ paused }) => paused) && this.blocked),
      (err) => this.#setBlocked(this.blocked || err.name === "NotAllowedError"));
  }

  /** @param {boolean} blocked */
  #setBlocked(blocked) {
    if (blocked === this.blocked) return;
    this.blocked = blocked;
    this.#on.blocked();
  }
}
