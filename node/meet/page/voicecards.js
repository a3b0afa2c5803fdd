// @ts-check
// The part of the transcript editor in which a host recognises each voice and names it.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { put } from "../../web/page/tile.js";
import { formatDuration } from "./state/format.js";
import { NAME_LENGTH, nameOf } from "./state/passages.js";
import { box, button, field } from "./widgets.js";

/** @import { Passage, Passages, Voice } from "./state/passages.js" */
/** @import { PassagePlayer } from "./passageplayer.js" */

/** In characters: about three lines. */
const SAMPLE_LENGTH = 140;

/**
 * @param {string} id
 * @param {string} value
 */
export const nameInput = (id, value) => element("input", {
  id, value, required: true, pattern: ".*\\S.*", maxLength: NAME_LENGTH, dir: "auto", autocomplete: "off",
});

export class VoiceCards {
  root = box("voices");
  #passages;
  #player;
  #renamed;
  /** @type {Map<Voice, HTMLElement>} says that another voice has the same name */
  #notes = new Map();

  /**
   * @param {Passages} passages
   * @param {PassagePlayer} player
   * @param {(voice: Voice) => void} renamed
   */
  constructor(passages, player, renamed) {
    this.#passages = passages;
    this.#player = player;
    this.#renamed = renamed;
    this.update();
  }

  /** Adds the cards of new voices. */
  update() {
    this.#passages.voices.forEach((voice, i) => {
      if (!this.#notes.has(voice)) this.root.append(this.#card(voice, `speaker-${i}`));
    });
  }

  /**
   * @param {Voice} voice
   * @param {string} id
   */
  #card(voice, id) {
    const input = nameInput(id, voice.name);
    const note = element("p", { className: "hint same-name", role: "status" });
    const quote = element("p", { id: `${id}-sample`, className: "sample", dir: "auto", ariaLive: "polite" });
    input.setAttribute("aria-describedby", quote.id);
    input.addEventListener("input", () => {
      voice.name = input.value;
      this.#drawNotes();
      this.#renamed(voice);
    });
    this.#notes.set(voice, note);
    const label = t("renameSpeaker", { name: voice.label });
    return box("voice", field(label, input), note, quote, this.#sampler(voice, quote));
  }

  /**
   * Shows a voice's longest passage, and returns the buttons that play it and that show the next one.
   * @param {Voice} voice
   * @param {HTMLElement} quote
   */
  #sampler(voice, quote) {
    const player = this.#player;
    /** @type {Passage | undefined} */
    let sample;
    /** @param {string} action */
    const about = (action) => t("actionOn", { action, name: voice.label });
    const listen = button(t("listen"), { className: "listen tonal small", icon: "play", ariaLabel: about(t("listen")) },
      () => sample && player.toggle(sample, listen));
    listen.ariaPressed = "false";
    const showNext = () => {
      const samples = this.#passages.samplesOf(voice).sort((a, b) => Number(player.has(b)) - Number(player.has(a)));
      sample = samples[(samples.findIndex((p) => p === sample) + 1) % samples.length];
      listen.hidden = !sample || !player.has(sample);
      put(quote, sample ? t("sampleAt", { time: formatDuration(sample.start), text: shorten(sample.text) }) : "");
      return samples.length;
    };
    const label = t("anotherSample");
    const another = button(label, { className: "another small", ariaLabel: about(label) }, () => {
      player.stop();
      showNext();
    });
    another.hidden = showNext() < 2;
    return box("row", listen, another);
  }

  #drawNotes() {
    const voices = [...this.#notes.keys()], names = voices.map(nameOf);
    [...this.#notes.values()].forEach((note, i) => {
      const twin = voices.find((_, j) => j !== i && names[i] && names[j] === names[i]);
      put(note, twin ? t("mergedWith", { name: twin.label }) : "");
    });
  }
}

/** @param {string} text */
function shorten(text) {
  const characters = [...text];
  return characters.length > SAMPLE_LENGTH ? `${characters.slice(0, SAMPLE_LENGTH).join("").trimEnd()}…` : text;
}
