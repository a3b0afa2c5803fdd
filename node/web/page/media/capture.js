// @ts-check
// Opens cameras, microphones and screens, and lists the devices.
import { memory } from "../browser/storage.js";
import { platform } from "../browser/platform.js";

/** @import { Device, DeviceKind, InputName } from "../state/model/model.js" */

/**
 * @typedef {object} Capture
 * @property {MediaStreamTrack} track
 * @property {MediaStreamTrack} [audio] of a shared screen
 * @property {boolean} [audioWithheld] the screen's audio would have contained the meeting
 * @property {number} width at the start; later, a track reports the size to which an encoder has reduced it
 * @property {number} height
 * @property {MediaStreamTrack} [source] the device's own track, if track is filtered
 * @property {() => void} [release] stops the filter
 *
 * @typedef {(capture: Capture, failed: (err: unknown) => void) => Capture} Filter
 */

const CAMERA = { width: { ideal: 1280 }, height: { ideal: 720 }, frameRate: { ideal: 30 } };
const VOICE = { echoCancellation: true, noiseSuppression: true, autoGainControl: true };
/** Without processing, browsers capture in stereo, of which speech needs only one channel. */
const UNPROCESSED = { echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 1 };
const MUSIC = { noiseSuppression: false, autoGainControl: false, restrictOwnAudio: true };
/** Remembers whether restrictOwnAudio was applied. Chromium also lists it where it does nothing, as on Windows 10. */
const OWN_AUDIO_KEY = "restricts-own-audio";
/** In ms. */
const FIRST_FRAME_TIMEOUT = 1000;
/** @type {Record<MediaDeviceKind, DeviceKind>} */
const KINDS = { videoinput: "camera", audioinput: "microphone", audiooutput: "speaker" };

/** @returns {Promise<Device[]>} only those that the browser names, which needs a permission */
export async function listDevices() {
  const all = await optional(() => navigator.mediaDevices.enumerateDevices()) ?? [];
  return all.filter((d) => d.deviceId && d.label).map((d) => ({ kind: KINDS[d.kind], id: d.deviceId, group: d.groupId, label: d.label }));
}

/**
 * Reports whether a device opens without a question to the user.
 * @param {"camera" | "microphone"} name
 * @returns {Promise<boolean>}
 */
export async function isGranted(name) {
  try {
    return (await navigator.permissions.query({ name })).state === "granted";
  } catch { // not every browser knows these permissions
    return (await listDevices()).some(({ kind }) => kind === name);
  }
}

/**
 * @param {InputName} input
 * @param {string} device if it is absent or "", the default is opened
 * @param {boolean} [unprocessed] for a microphone
 * @returns {Promise<Capture>}
 */
export async function open(input, device, unprocessed = false) {
  const processing = unprocessed ? UNPROCESSED : VOICE;
  const stream = await (input === "screen" ? openScreen() : openDevice(input, device, processing));
  const [video] = stream.getVideoTracks(), [audio] = stream.getAudioTracks();
  if (input === "microphone") return { track: audio, width: 0, height: 0 };
  if (input === "screen") video.contentHint = "detail";
  const audioWithheld = Boolean(audio) && !excludesMeeting(audio, settingsOf(video).displaySurface === "browser");
  if (audioWithheld) audio.stop();
  else if (audio) audio.contentHint = "music";
  // Until its first frame, a camera on iOS reports the landscape size however the phone is held.
  if (platform.ios) await firstFrame(stream);
  const { width, height } = settingsOf(video);
  return {
    track: video, audio: audioWithheld ? undefined : audio, audioWithheld,
    width: width || CAMERA.width.ideal, height: height || CAMERA.height.ideal,
  };
}

/**
 * Runs a call that the page can do without.
 * @template T
 * @param {() => Promise<T>} call
 */
async function optional(call) {
  try {
    return await call();
  } catch {
    return undefined;
  }
}

/**
 * @param {MediaStreamTrack} track
 * @returns {MediaTrackSettings & {restrictOwnAudio?: boolean}}
 */
export function settingsOf(track) {
  try {
    return track.getSettings();
  } catch {
    return {};
  }
}

/**
 * Reports whether a screen's audio is free of the meeting, and remembers what the browser has done.
 * @param {MediaStreamTrack} audio
 * @param {boolean} tab only another tab is captured
 */
function excludesMeeting(audio, tab) {
  const { restrictOwnAudio, echoCancellation } = settingsOf(audio);
  memory.set(OWN_AUDIO_KEY, String(restrictOwnAudio));
  return Boolean(tab || restrictOwnAudio || echoCancellation);
}

/**
 * Loads background blur or the noise filter.
 * @param {InputName} input
 * @returns {Promise<Filter>}
 */
export async function loadFilter(input) {
  return (await (input === "camera" ? import("./effects/blur.js") : import("./effects/denoise.js"))).load();
}

/** @param {Capture} capture */
export function close({ track, audio, source, release }) {
  for (const each of [track, audio, source]) each?.stop();
  release?.();
}

/**
 * @param {InputName} input
 * @param {unknown} err from open
 * @returns {string} the key of a text that says what to do
 */
export function problemOf(input, err) {
  if (!navigator.mediaDevices) return "insecure";
  if (isAbsent(err)) return `${input}Absent`;
  return ["NotAllowedError", "SecurityError"].includes(Object(err).name) ? `${input}Denied` : `${input}Busy`;
}

/** @param {unknown} err */
const isAbsent = (err) => ["NotFoundError", "OverconstrainedError"].includes(Object(err).name);

/**
 * @param {"camera" | "microphone"} input
 * @param {string} device
 * @param {MediaTrackConstraints} processing of a microphone
 */
async function openDevice(input, device, processing) {
  /** @param {MediaTrackConstraints} more */
  const request = (more) => navigator.mediaDevices
    .getUserMedia(input === "camera" ? { video: { ...CAMERA, ...more } } : { audio: { ...processing, ...more } });
  try {
    if (device) return await request({ deviceId: { exact: device } });
  } catch (err) {
    if (!isAbsent(err)) throw err;
  }
  return request({});
}

function openScreen() {
  // Safari 17 answers any size constraint with a very small video (WebKit bug 263015).
  const size = platform.safari === 17 ? {} : { width: { max: 1920 }, height: { max: 1080 } };
  const video = { ...size, frameRate: { max: 15 } };
  // Echo cancellation harms music, and Chromium cannot change it once the capture has started.
  const echoCancellation = memory.get(OWN_AUDIO_KEY) !== "true";
  return navigator.mediaDevices.getDisplayMedia({ video, audio: { ...MUSIC, echoCancellation } });
}

/** @param {MediaStream} stream */
async function firstFrame(stream) {
  const video = Object.assign(document.createElement("video"), { muted: true, playsInline: true });
  video.srcObject = stream;
  await new Promise((resolve) => {
    setTimeout(resolve, FIRST_FRAME_TIMEOUT);
    video.play().then(resolve, resolve);
  });
  video.srcObject = null;
}
