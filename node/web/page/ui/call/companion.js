// @ts-check
// The indicators and the controls of "I am in the meeting room" and of the speaker mute.
import { t } from "../../i18n.js";
import {
  UNNAMED, chooseCompanion, chooseRoomDevice, mayMarkCompanion, roomDeviceChoices, roomDeviceOf,
} from "../../state/companion.js";
import { isCompanion } from "../../state/silence.js";
import { muteSpeaker, speakerIsMuted } from "../../state/speakermute.js";
import { h, memo } from "../elements.js";
import { select, toolButton } from "../widgets.js";

/** @import { Call } from "../../call.js" */
/** @import { CallState } from "../../state/call.js" */
/** @import { Indicator } from "./header.js" */

/**
 * @param {Readonly<CallState>} state
 * @returns {Indicator[]}
 */
export const audioIndicators = (state) => [
  {
    id: "companion", symbol: "table", sentence: isCompanion(state) ? t("companionStatus") : "",
    label: t("companionShort"),
    controls: (call) => [roomDeviceSelect(call, "room-device-status"), useAudioButton(call, "companion-stop")],
  },
  {
    id: "speaker-muted", symbol: "sound-off", sentence: speakerIsMuted(state) ? t("speakerMuted") : "",
    label: t("speakerMutedShort"),
    controls: (call) => h("button", {
      id: "speaker-unmute", type: "button", class: "primary", onclick: () => call.update(muteSpeaker, false),
    }, t("enableSound")),
  },
];

/** @param {Call} call */
export function companionToggle(call) {
  const on = isCompanion(call.state);
  return toolButton(on ? "sound" : "table", t(on ? "companionStop" : "companionStart"), {
    id: "companion-toggle", onclick: () => call.update(chooseCompanion, !on),
  });
}

/**
 * @param {Call} call
 * @param {string} id
 */
export const useAudioButton = (call, id) =>
  h("button", { id, type: "button", class: "primary", onclick: () => call.update(chooseCompanion, false) },
    t("companionStop"));

/**
 * @param {Call} call
 * @param {string} id
 */
export function roomDeviceSelect(call, id) {
  const { state } = call, { room, preferences } = state;
  if (!isCompanion(state) || !mayMarkCompanion(state)) return false;
  const value = roomDeviceOf(room, preferences.companion)?.identity ?? UNNAMED;
  return memo(id, [room.participants, value], () => h("p", { "data-part": true },
    h("label", { for: id }, t("roomDevice")),
    select({ id, value, onchange: ({ target }) => call.update(chooseRoomDevice, target.value) }, [
      { value: UNNAMED, label: t("roomDeviceNone") },
      ...roomDeviceChoices(room).map(({ identity, name }) => ({ value: identity, label: name })),
    ])));
}
