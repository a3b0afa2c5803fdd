// @ts-check
// The host controls that apply to the whole meeting: recording, access, subtitles, and ending it.
import { element, fold, icon } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { languageOptions } from "../../web/page/spokenlanguage.js";
import { put } from "../../web/page/tile.js";
import { chatModes } from "./ui/meetingfields.js";
import { Feedback, box, button, choice, confirmed, field, heading, hint } from "./widgets.js";

/** A popover rather than a modal dialog, so that screen readers still announce what happens in the call. */
export class HostPanel {
  #command;
  #feedback = new Feedback();
  #recording = false;
  /** @type {Map<HTMLElement, string | boolean>} the value that the server last reported for each control */
  #reported = new Map();
  #record = this.#feedback.button("", { id: "record", className: "tonal", icon: "recorder" },
    () => this.#command(this.#recording ? "/recording/stop" : "/recording/start"));
  #lock = this.#switch("lock", (on) => this.#command("/lock", { on }));
  #screen = this.#switch("allow-screen", (on) => this.#command("/screen", { on }));
  #webinar = this.#switch("webinar", (on) => this.#command("/webinar", { on }));
  #chat = this.#switch("chat-history", (on) => this.#command("/chat/history", { on }));
  #chatMode = element("select", { id: "chat-mode" }, ...chatModes().map(({ label, value }) => new Option(label, value)));
  // Minutes need a transcript, and a transcript needs subtitles.
  #subtitles = this.#switch("subtitles-on", (on) => this.#transcribe({ on, transcript: false, minutes: false }));
  #transcript = this.#switch("transcript-on", (transcript) => this.#transcribe({ transcript, minutes: false }));
  #minutes = this.#switch("minutes-on", (minutes) => this.#transcribe({ transcript: true, minutes }));
  #language = element("select", { id: "spoken-language" });

  /**
   * @param {import("./client/api.js").Session} session
   * @param {import("./incall.js").Command} command
   */
  constructor(session, command) {
    this.#command = command;
    this.#language.append(...languageOptions(session.speech?.languages));
    this.#onChange(this.#language, () => this.#subtitles.checked && this.#transcribe({}));
    this.#onChange(this.#chatMode, () => this.#command("/chat/mode", { mode: this.#chatMode.value }));
    const title = heading("h2", t("hostControls"));
    title.autofocus = true;
    /** @type {HTMLElement} */
    this.root = element("div", { id: "host", popover: "auto", role: "dialog", ariaLabel: t("hostControls") },
      box("row spread", title, button("", { className: "plain", icon: "close", ariaLabel: t("close") }, () => fold(this.root))),
      box("stack tight",
        this.#feedback.root, this.#record, hint(t("recordHint")),
        box("group", choice(this.#lock, t("lock"), t("lockHint")), choice(this.#screen, t("screenForAll"), t("screenForAllHint")),
          choice(this.#webinar, t("webinar"), t("webinarHint")),
          choice(this.#chat, t("chatHistory"), t("chatHistoryHint")),
          field(t("chatMode"), this.#chatMode)),
        !session.subtitles && hint(t("subtitlesMissing")),
        session.subtitles && box("group",
          field(t("spokenLanguage"), this.#language),
          choice(this.#subtitles, t("liveSubtitles"), t("liveSubtitlesHint")),
          choice(this.#transcript, t("saveTranscript"), t("saveTranscriptHint")),
          session.minutes && choice(this.#minutes, t("writeMinutes"), t("writeMinutesHint"))),
        this.#feedback.button(t("endForAll"), { id: "end", className: "caution", icon: "leave" }, () => this.#end())));
    /** @type {HTMLElement} */
    this.toggle = element("button", { id: "host-toggle", type: "button", title: t("hostControls"), popoverTargetElement: this.root },
      icon("shield"), element("span", {}, t("hostButton")));
    // The panel must not cover the element that has the focus (WCAG 2.4.11).
    this.root.addEventListener("focusout", ({ relatedTarget: next }) => {
      if (next instanceof Element && !next.closest("#host, #host-toggle")) setTimeout(() => fold(this.root));
    });
  }

  /**
   * @param {string} id
   * @param {(on: boolean) => Promise<void>} send
   * @returns {HTMLInputElement}
   */
  #switch(id, send) {
    const input = element("input", { id, type: "checkbox", role: "switch" });
    this.#onChange(input, () => send(input.checked));
    return input;
  }

  /**
   * Sends a control's changes one after another, and restores its value if the server refuses.
   * @param {HTMLInputElement | HTMLSelectElement} control
   * @param {() => unknown} send
   */
  #onChange(control, send) {
    let sent = Promise.resolve();
    control.addEventListener("change", () => {
      sent = sent.then(() => this.#feedback.run(control, async () => {
        try {
          await send();
        } catch (err) {
          assign(control, this.#reported.get(control) ?? "");
          throw err;
        }
      }));
    });
  }

  /**
   * @param {{on?: boolean, transcript?: boolean, minutes?: boolean}} change
   * @returns {Promise<void>}
   */
  #transcribe(change) {
    return this.#command("/transcription", { on: true, language: this.#language.value, transcript: this.#transcript.checked, minutes: this.#minutes.checked, ...change });
  }

  async #end() {
    fold(this.root);
    if (!(await confirmed(t("endQuestion"), t("endConsequence"), t("endForAll")))) return;
    this.root.showPopover?.(); // an error would appear here
    await this.#command("/end");
  }

  /**
   * @param {import("./incall.js").State} state
   * @param {boolean} recording
   * @param {import("../../web/page/transcript.js").Status} transcription
   */
  draw(state, recording, transcription) {
    this.#recording = recording;
    put(this.#record.lastElementChild, t(recording ? "stopRecording" : "startRecording"));
    this.#record.classList.toggle("destructive", recording);
    const running = transcription.state !== "stopped";
    this.#report(this.#lock, state.locked);
    this.#report(this.#screen, state.screen_share);
    this.#report(this.#webinar, Boolean(state.webinar));
    this.#report(this.#chat, Boolean(state.chat_history));
    this.#report(this.#chatMode, state.chat ?? "everyone");
    this.#report(this.#subtitles, running);
    this.#report(this.#transcript, running && transcription.transcript);
    this.#report(this.#minutes, running && transcription.minutes);
    if (running) this.#report(this.#language, transcription.language ?? "");
  }

  /**
   * Shows a value only when it changes on the server, so that a redraw does not undo a change that is on its way there.
   * @param {HTMLInputElement | HTMLSelectElement} control
   * @param {string | boolean} value
   */
  #report(control, value) {
    if (control.ariaDisabled || this.#reported.get(control) === value) return;
    this.#reported.set(control, value);
    assign(control, value);
  }
}

/**
 * @param {HTMLInputElement | HTMLSelectElement} control
 * @param {string | boolean} value
 */
function assign(control, value) {
  if (control instanceof HTMLInputElement) {
    control.checked = Boolean(value);
    return;
  }
  control.value = String(value);
  if (control.selectedIndex < 0) control.add(new Option(String(value), String(value), false, true));
}
