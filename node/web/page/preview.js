// @ts-check
// The preview before joining: the camera, the microphone's level, and the choice of devices.
import { isGranted } from "./media/capture.js";
import { showVideo } from "./media/playback.js";
import { chime } from "./media/cues.js";
import { Choosers, Meter } from "./devices.js";
import { byId } from "./dom.js";
import { t } from "./i18n.js";
import { memory } from "./names.js";
import { put } from "./tile.js";

const DEVICES = /** @type {const} */ (["camera", "microphone"]);

const ICONS = { camera: "#i-cam", microphone: "#i-mic" };

export class Preview {
  #controller;
  #meter = new Meter(byId("level"));
  /** @type {MediaStreamTrack | null} */
  #metered = null;
  #notice = "";

  /** @param {import("./media/controller.js").Controller} controller */
  constructor(controller) {
    this.#controller = controller;
    new Choosers({ camera: byId("camera-choice"), microphone: byId("microphone-choice"), speaker: byId("speaker-choice") }, controller);
    byId("setup").addEventListener("input", () => { this.#notice = ""; });
    for (const input of DEVICES) {
      byId(`with-${input}`).addEventListener("click", () => {
        const on = !controller.state.inputs[input].wanted;
        this.#notice = "";
        memory.set(input, on ? "on" : "off");
        controller.dispatch({ type: "want", input, on });
      });
      byId("preview-start").addEventListener("click", () => controller.dispatch({ type: "granted", input }));
    }
    byId("chime").addEventListener("click", () => chime(controller));
    controller.observe({ changed: () => this.#draw(), notice: (key, label) => { this.#notice = t(key, { label }); } });
  }

  /** Opens the devices that the browser already allows. Others wait for a click, so that users know why they are asked. */
  async show() {
    this.#notice = "";
    this.#controller.dispatch({ type: "preview", shown: true });
    for (const input of DEVICES) if (await isGranted(input)) this.#controller.dispatch({ type: "granted", input });
  }

  hide() { this.#controller.dispatch({ type: "preview", shown: false }); }

  #draw() {
    const { inputs, view, connection } = this.#controller.state, shown = view === "preview" || connection.phase === "joining";
    const [camera, microphone] = DEVICES.map((input) => (shown ? this.#controller.track(input) : null));
    for (const input of DEVICES) {
      const button = byId(`with-${input}`), { wanted } = inputs[input];
      if (button.getAttribute("aria-checked") === String(wanted)) continue;
      button.setAttribute("aria-checked", String(wanted));
      button.classList.toggle("off", !wanted);
      button.querySelector("use")?.setAttribute("href", ICONS[input] + (wanted ? "" : "-off"));
    }
    showVideo(/** @type {HTMLVideoElement} */ (byId("mirror")), camera);
    if (this.#metered !== microphone) this.#meter.follow(this.#metered = microphone);
    byId("mirror").hidden = !camera;
    byId("preview-off").hidden = Boolean(camera);
    put(byId("preview-off"), t(!inputs.camera.wanted ? "previewOff" : inputs.camera.filtered && inputs.camera.opening ? "blurLoading" : "previewWaits"));
    byId("preview-start").hidden = !DEVICES.some((input) => inputs[input].wanted && !inputs[input].mayPrompt);
    byId("level-part").style.visibility = microphone ? "" : "hidden"; // it keeps its place
    const problems = new Set(DEVICES.map((input) => inputs[input].problem).filter(Boolean));
    put(byId("preview-problem"), [...[...problems].map((key) => t(key)), this.#notice].join(" ").trim());
  }
}
