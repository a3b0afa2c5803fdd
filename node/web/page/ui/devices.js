// @ts-check
// The fields that the lobby and the call's menus share: a device's select, the noise filter, and a camera preview.
import { t } from "../i18n.js";
import { chime } from "../media/cues.js";
import { canChooseSpeaker, showVideo } from "../media/playback.js";
import { preferred } from "../state/model/inputs.js";
import { h } from "./elements.js";
import { checkbox, select } from "./widgets.js";

/** @import { Controller } from "../media/controller.js" */
/** @import { Devices } from "../state/call.js" */

/**
 * @param {string} id
 * @param {import("../state/model/model.js").DeviceKind} kind
 * @param {Devices} devices
 * @param {Controller} controller
 */
export function deviceSelect(id, kind, devices, controller) {
  const listed = devices.devices.filter((device) => device.kind === kind);
  const open = kind === "speaker" ? undefined : listed.find((device) => device.id === devices.inputs[kind].device);
  const options = listed.map((device) => ({ value: device.id, label: device.label }));
  const none = { value: "", label: t(kind === "speaker" ? "speakerDefault" : "deviceUnknown") };
  return h("p", { "data-part": true, hidden: kind === "speaker" && !canChooseSpeaker() },
    h("label", { for: id }, t(kind)),
    select({
      id, value: (open ?? preferred(devices, kind))?.id ?? "", disabled: !listed.length,
      onchange: ({ target }) => controller.choose({ type: "choose", kind, device: target.value }),
    }, listed.length ? options : [none]));
}

/**
 * @param {string} id
 * @param {Devices} devices
 * @param {Controller} controller
 */
export function denoiseCheckbox(id, devices, controller) {
  const { filtered } = devices.inputs.microphone;
  // On a node without the libraries, the user must still be able to turn the filter off.
  const hidden = !("effects" in document.body.dataset) && !filtered;
  return checkbox(t("denoise"), {
    id, checked: filtered,
    onchange: ({ target }) => controller.choose({ type: "filter", input: "microphone", on: target.checked }),
  }, { hidden });
}

/**
 * @param {string} id
 * @param {Controller} controller
 */
export const speakerTest = (id, controller) =>
  h("button", { id, type: "button", onclick: () => chime(controller) }, t("chime"));

/**
 * @param {MediaStreamTrack | null} track
 * @param {import("./elements.js").Props} [props]
 */
export const video = (track, props) =>
  h("video", { muted: true, playsinline: true, sync: (element) => showVideo(element, track), ...props });
