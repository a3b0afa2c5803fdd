// Cameras, microphones and speakers, and which of them the user has selected.
import { t } from "./i18n.js";
import { memory } from "./names.js";
import { canChooseSpeaker } from "./media/playback.js";
import { preferred } from "./state/model/inputs.js";

const LOUD = 0.35; // of full scale; normal speech fills the meter

// Choosers shows the devices of the model in the select elements of the lobby or the meeting.
export class Choosers {
  // selects has one element each for camera, microphone and speaker.
  constructor(selects, controller, gone) {
    this.selects = selects;
    for (const [what, select] of Object.entries(selects)) {
      select.addEventListener("change", () => {
        memory.set(`${what}-id`, select.value);
        controller.dispatch({ type: "choose", kind: what, device: select.value });
      }, { signal: gone });
    }
    controller.observe({ changed: () => this.fill(controller.state) }, gone);
  }

  fill(state) {
    for (const [what, select] of Object.entries(this.selects)) {
      const list = state.devices.filter((d) => d.kind === what);
      const current = (list.find((d) => d.id === state.inputs[what]?.device) ?? preferred(state, what))?.id ?? "";
      const shown = JSON.stringify([list, current]);
      if (select.shown === shown) continue; // a change would close the open list
      select.shown = shown;
      select.replaceChildren(...list.map((d) => new Option(d.label, d.id)));
      if (!list.length) select.append(new Option(t(what === "speaker" ? "speakerDefault" : "deviceUnknown"), ""));
      select.value = current;
      select.disabled = list.length < 1;
      if (what === "speaker") select.closest("[data-part]").hidden = !canChooseSpeaker();
    }
  }
}

// Meter shows the level of a microphone.
export class Meter {
  /**
   * @param {object} element
   * @param {(level: number) => void} [onLevel] gets each reading, unsmoothed
   */
  constructor(element, onLevel) { Object.assign(this, { element, onLevel }); }

  follow(track) {
    this.stop();
    if (!track || !window.AudioContext) return;
    this.context = new AudioContext();
    const analyser = this.context.createAnalyser(), samples = new Float32Array(analyser.fftSize = 1024);
    this.context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    this.timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      const rms = Math.sqrt(samples.reduce((sum, x) => sum + x * x, 0) / samples.length);
      this.element.value = Math.max(Math.min(1, rms / LOUD), (this.element.value || 0) * 0.8);
      this.onLevel?.(rms / LOUD);
    }, 80);
  }

  stop() {
    clearInterval(this.timer);
    if (this.context) this.context.close();
    this.context = null;
    this.element.value = 0;
  }
}
