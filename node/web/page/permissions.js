// @ts-check
// The texts that tell the user what a moderator has allowed or forbidden.
import { t } from "./i18n.js";
import { Source } from "./client/messages.js";
import { mayPublish } from "./client/roster.js";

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

/** In ms. The hand of one who is given the floor is lowered in a separate update. */
const FLOOR_TIME = 5000;

/** Words the changes of the user's own entry in the roster. */
export class OwnChanges {
  /** Set while the user's last request was to lower their hand. */
  lowering = false;
  #floorGivenAt = -Infinity;

  /**
   * @param {Person} before
   * @param {Person} self
   * @param {number} now in ms
   * @returns {{topic: string, text: string}[]}
   */
  describe(before, self, now) {
    if (mayPublish(self, Source.MICROPHONE) && !mayPublish(before, Source.MICROPHONE)) this.#floorGivenAt = now;
    const lowered = before.hand && !self.hand && now - this.#floorGivenAt > FLOOR_TIME;
    const writes = self.permission?.canPublishData, wrote = before.permission?.canPublishData;
    return [
      { topic: "devices", text: permissionChanges(before, self) },
      { topic: "chat", text: writes === wrote ? "" : t(writes ? "chatReopened" : "chatLimited") },
      { topic: "hand", text: lowered ? t(this.lowering ? "handDown" : "handLowered") : "" },
      { topic: "hand", text: self.hand && !before.hand ? t("ownHand") : "" },
    ].filter(({ text }) => text);
  }
}
