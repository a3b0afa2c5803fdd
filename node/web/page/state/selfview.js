// @ts-check
// "Hide my own video". It removes the user's camera tile in reconcileStage, and does not change what they publish.
import { t } from "../i18n.js";
import { announce, notify, withdraw } from "./notices.js";
import { onlyListens } from "./permissions.js";

/** @import { CallState } from "./call.js" */

const TOPIC = "selfView";

/**
 * Reports whether the camera is on without a tile that shows it. It follows the camera's button instead of its track,
 * so that the warning precedes the first frame.
 * @param {Readonly<CallState>} state
 */
export const cameraOnUnseen = ({ preferences, devices, room }) =>
  preferences.selfViewHidden && devices.inputs.camera.wanted && !onlyListens(room.self);

/** @param {CallState} state */
export function toggleSelfView(state) {
  const hidden = state.preferences.selfViewHidden = !state.preferences.selfViewHidden;
  const text = !hidden ? "selfViewShown" : cameraOnUnseen(state) ? "selfViewHiddenCameraOn" : "selfViewHidden";
  notify(state, t(text), { topic: TOPIC });
}

/**
 * Warns screen readers when the user enters or starts the camera, because the choice may date from an earlier call.
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function announceUnseenCamera(state, before) {
  const toggled = state.preferences.selfViewHidden !== before.preferences.selfViewHidden;
  const unseen = cameraOnUnseen(state);
  if (toggled || unseen === (before.entered && cameraOnUnseen(before))) return; // a toggle has its own notice
  if (unseen) announce(state, t("cameraStillOn"), { topic: TOPIC, polite: true });
  else withdraw(state, TOPIC);
}
