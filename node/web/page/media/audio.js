// @ts-check
// Makes a call's audio follow its state: what plays, on which speaker, and in which tab.
import { t } from "../i18n.js";
import { speaker } from "../state/model/inputs.js";
import { notify } from "../state/notices.js";
import { audioChanged } from "../state/problems.js";
import { isSilent } from "../state/silence.js";
import { AudioTab } from "./audiotab.js";
import { MutedSpeech } from "./mutedspeech.js";
import { AudioOutput } from "./playback.js";

export class CallAudio {
  #call;
  #output;
  #tab;

  /**
   * Call this soon after the click on Join, because iOS allows audio only then.
   * @param {import("../state/callstore.js").CallStore} call
   * @param {import("./controller.js").Controller} controller
   */
  constructor(call, controller) {
    const { signal } = call, report = () => this.#report();
    const players = Object.assign(document.createElement("div"), { id: "sounds", hidden: true });
    document.body.append(players);
    const mutedSpeech = new MutedSpeech(() => call.update(notify, t("mutedHint"), { important: true }));
    this.#call = call;
    this.#tab = new AudioTab(call.state.meeting.id, report, signal);
    this.#output = new AudioOutput(players, {
      blocked: report, failed: (device) => controller.dispatch({ type: "speakerFailed", device }),
    });
    this.#output.play([]);
    call.subscribe((state) => {
      const { devices, room, problems, preferences } = state;
      this.#output.use(speaker(devices), devices.devices.map(({ id }) => id).join());
      this.#output.play(problems.audioElsewhere || isSilent(state) ? [] : room.audible);
      const muted = !devices.inputs.microphone.wanted;
      mutedSpeech.follow(muted && preferences.mutedHint ? controller.device("microphone") : null);
    });
    document.addEventListener("visibilitychange", () => document.hidden || this.#unblock(), { signal });
    signal.addEventListener("abort", () => {
      this.#output.close();
      mutedSpeech.follow(null);
      players.remove();
    });
  }

  #report() {
    this.#call.update(audioChanged, { audioBlocked: this.#output.blocked, audioElsewhere: this.#tab.elsewhere });
  }

  #unblock() {
    this.#output.unblock();
    this.#report();
  }

  /** Moves the audio to this tab. */
  take() { this.#tab.take(); }

  release() { this.#tab.release(); }

  /** Like take, for a click, which also lets a browser play that has refused to. */
  enable() {
    this.take();
    this.#unblock();
  }
}
