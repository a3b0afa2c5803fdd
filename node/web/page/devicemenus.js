// @ts-check
// The menus beside the microphone and camera buttons. Their choices are handled by devices.js and options.js.
import { showVideo } from "./media/playback.js";
import { byId } from "./dom.js";
import { t } from "./i18n.js";
import { put } from "./tile.js";
import { reachable } from "./toolbar.js";

/**
 * @param {import("./media/controller.js").Controller} controller
 * @param {AbortSignal} signal aborts when the call ends
 */
export function connectDeviceMenus(controller, signal) {
  const preview = /** @type {HTMLVideoElement} */ (byId("camera-preview"));
  let previewing = false;
  const draw = () => {
    const track = previewing ? controller.track("camera") : null, { wanted, filtered } = controller.state.inputs.camera;
    showVideo(preview, track);
    preview.hidden = !track;
    put(byId("camera-preview-off"), track ? "" : !wanted ? t("previewOff") : filtered ? t("blurLoading") : "");
  };
  for (const input of ["microphone", "camera"]) {
    const menu = byId(`${input}-menu`);
    menu.addEventListener("toggle", (event) => {
      const open = /** @type {ToggleEvent} */ (event).newState === "open";
      if (input === "camera") previewing = open;
      draw();
      if (open) menu.focus();
    }, { signal });
    // Firefox 125 has no anchor positioning.
    menu.addEventListener("beforetoggle", () => {
      menu.style.setProperty("--anchor", `${reachable(input).getBoundingClientRect().left}px`);
    }, { signal });
  }
  controller.observe({ changed: draw }, signal);
}
