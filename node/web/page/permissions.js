// @ts-check
// The texts that tell the user what a moderator has allowed or forbidden.
import { t } from "./i18n.js";
import { Source } from "./messages.js";
import { mayPublish } from "./roster.js";

/** @typedef {import("./participants.js").Person} Person */

/**
 * @param {number} source
 * @param {boolean} allowed
 * @returns {string}
 */
function permissionText(source, allowed) {
  if (source === Source.MICROPHONE) return t(allowed ? "microphoneAllowed" : "microphoneForbidden");
  if (source === Source.CAMERA) return t(allowed ? "cameraAllowed" : "cameraForbidden");
  return t(allowed ? "screenAllowed" : "screenForbidden");
}

/**
 * Describes how the user's permissions have changed, or returns "".
 * @param {Person} before
 * @param {Person} now
 * @returns {string}
 */
export function permissionChanges(before, now) {
  const changed = [Source.MICROPHONE, Source.CAMERA, Source.SCREEN_SHARE].filter((source) => mayPublish(before, source) !== mayPublish(now, source));
  const speaks = mayPublish(now, Source.MICROPHONE);
  if (changed.includes(Source.MICROPHONE) && changed.includes(Source.CAMERA) && speaks === mayPublish(now, Source.CAMERA)) {
    return t(speaks ? "floorGiven" : "floorTaken");
  }
  return changed.map((source) => permissionText(source, mayPublish(now, source))).join(" ");
}
