// @ts-check
// The setting that turns off audio processing, which the lobby and the call's audio menu share.
import { t } from "../i18n.js";
import { checkbox, hint } from "./widgets.js";

/**
 * @param {string} id
 * @param {import("../state/call.js").Devices} devices
 * @param {import("../media/controller.js").Controller} controller
 */
export const unprocessedCheckbox = (id, devices, controller) => [
  checkbox(t("unprocessed"), {
    id, checked: devices.unprocessed, "aria-describedby": `${id}-hint`,
    onchange: ({ target }) => controller.choose({ type: "unprocessed", on: target.checked }),
  }),
  hint(t("unprocessedHint"), { id: `${id}-hint` }),
];
