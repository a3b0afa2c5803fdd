// @ts-check
// The part of the transcript editor in which a host corrects, reassigns, splits, merges and inserts passages.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { textArea } from "./editordialog.js";
import { formatDuration } from "./state/format.js";
import { TEXT_LENGTH, nameOf } from "./state/passages.js";
import { PassageTools } from "./passagetools.js";
import { nameInput } from "./voicecards.js";
import { box, button, field, hint, openDialog } from "./widgets.js";

/** @import { Passage, Passages, Voice } from "./state/passages.js" */
/** @typedef {{passage: Passage, root: HTMLElement, speaker: HTMLSelectElement, text: HTMLTextAreaElement}} Row */

/** The value of the last entry in the menu of speakers. The others have the index of a voice. */
const NEW_SPEAKER = "new";

/** A transcript has thousands of rows, so only the current one has a toolbar and a full menu of speakers. */
export class PassageList {
  root = box("passages");
  #passages;
  #context;
  /** @type {Map<Passage, Row>} */
  #rows = new Map();
  /** @type {Row | undefined} */
  #current;
  #tools;

  /**
   * @param {Passages} passages
   * @param {object} context
   * @param {string} context.lang of the text
   * @param {import("./passageplayer.js").PassagePlayer} context.player
   * @param {import("./widgets.js").Feedback} context.feedback
   * @param {() => void} context.voiceAdded
   */
  constructor(passages, context) {
    this.#passages = passages;
    this.#context = context;
    /** @type {(action: (row: Row) => void) => () => void} */
    const onCurrent = (action) => () => this.#current && action(this.#current);
    this.#tools = new PassageTools({
      listen: onCurrent(({ passage }) => context.player.toggle(passage, this.#tools.listen)),
      split: onCurrent((row) => this.#split(row) || context.feedback.error(t("splitNeedsCursor"))),
      merge: onCurrent((row) => this.#merge(row)),
      insert: onCurrent((row) => this.#insert(row, 1)),
    });
    for (const passage of passages.list) this.root.append(this.#addRow(passage).root);
    const [first] = this.#rows.values();
    if (first) this.#select(first);
  }

  /** @param {Voice} voice has a new name */
  rename(voice) {
    for (const row of this.#rows.values()) {
      if (row === this.#current) this.#drawSpeaker(row);
      else if (row.passage.voice === voice) row.speaker.options[0].text = voice.name;
    }
  }

  /** @param {Passage} passage */
  #addRow(passage) {
    const time = formatDuration(passage.start);
    const speaker = element("select", { ariaLabel: t("speakerAt", { time }) });
    const text = textArea(passage.text, {
      lang: this.#context.lang, maxLength: TEXT_LENGTH, ariaLabel: t("wordsAt", { time }),
      placeholder: passage.missing ? t("notTranscribed") : "",
    });
    const row = { passage, speaker, text, root: box("passage", hint(time), speaker, text) };
    // A pointer opens the menu before some browsers move the focus.
    speaker.addEventListener("pointerdown", () => this.#select(row));
    row.root.addEventListener("focusin", () => this.#select(row));
    speaker.addEventListener("change", () => this.#reassign(row));
    text.addEventListener("input", () => this.#passages.setText(passage, text.value));
    text.addEventListener("keydown", (event) => this.#onKey(row, event));
    this.#rows.set(passage, row);
    this.#drawSpeaker(row);
    return row;
  }

  /** @param {Row} row */
  #select(row) {
    const previous = this.#current;
    if (row === previous) return;
    this.#current = row;
    if (this.#tools.listen.ariaPressed === "true") this.#context.player.stop();
    if (previous) this.#drawSpeaker(previous);
    this.#drawSpeaker(row);
    const label = t("passageAt", { time: formatDuration(row.passage.start) });
    this.#tools.describe(label, this.#context.player.has(row.passage));
    row.text.before(this.#tools.root);
  }

  /** @param {Row} row */
  #drawSpeaker(row) {
    const { voices } = this.#passages, own = row.passage.voice;
    const option = (/** @type {Voice} */ voice) => new Option(voice.name, String(voices.indexOf(voice)));
    if (row === this.#current) {
      const byName = new Map([...voices, own].map((voice) => [nameOf(voice), voice]));
      row.speaker.replaceChildren(...[...byName.values()].map(option), new Option(t("newSpeaker"), NEW_SPEAKER));
    } else {
      row.speaker.replaceChildren(option(own));
    }
    row.speaker.value = String(voices.indexOf(own));
  }

  /** @param {Row} row */
  async #reassign(row) {
    const { passage, speaker: { value } } = row;
    if (value !== NEW_SPEAKER) {
      passage.voice = this.#passages.voices[Number(value)];
      return;
    }
    const name = await askForName();
    if (name) {
      passage.voice = this.#passages.voiceNamed(name);
      this.#context.voiceAdded();
    }
    this.#drawSpeaker(row);
  }

  /**
   * A passage is one line, so Enter starts another, like a paragraph in a word processor.
   * @param {Row} row
   * @param {KeyboardEvent} event
   */
  #onKey(row, event) {
    if (event.key !== "Enter" || event.ctrlKey || event.metaKey || event.isComposing) return;
    event.preventDefault();
    const { value, selectionStart } = row.text;
    if (event.repeat || !value.trim() || this.#split(row)) return;
    this.#insert(row, value.slice(0, selectionStart).trim() ? 1 : 0);
  }

  /**
   * @param {Row} row
   * @returns {boolean} whether there were words on both sides of the cursor
   */
  #split(row) {
    const rest = this.#passages.split(row.passage, row.text.selectionStart);
    if (!rest) return false;
    row.text.value = row.passage.text;
    this.#finish(this.#place(rest), 0, "splitDone");
    return true;
  }

  /** @param {Row} row */
  #merge(row) {
    const { passage } = row, next = this.#passages.after(passage), joint = passage.text.trim().length;
    const refusal = this.#passages.merge(passage);
    if (refusal || !next) return this.#context.feedback.error(t(`cannotMerge_${refusal}`));
    this.#rows.get(next)?.root.remove();
    this.#rows.delete(next);
    row.text.value = passage.text;
    return this.#finish(row, joint, "mergeDone");
  }

  /**
   * @param {Row} row
   * @param {0 | 1} offset before or after it
   */
  #insert({ passage }, offset) {
    const added = this.#passages.insert(this.#passages.list.indexOf(passage) + offset, passage.voice);
    this.#finish(this.#place(added), 0, "insertDone");
  }

  /** @param {Passage} passage has no row yet */
  #place(passage) {
    const row = this.#addRow(passage), next = this.#passages.after(passage);
    this.root.insertBefore(row.root, (next && this.#rows.get(next)?.root) ?? null);
    return row;
  }

  /**
   * @param {Row} row receives the focus
   * @param {number} cursor
   * @param {string} confirmation
   */
  #finish({ text }, cursor, confirmation) {
    this.#context.feedback.error("");
    this.#context.feedback.confirm(t(confirmation));
    text.setSelectionRange(cursor, cursor);
    text.focus();
    this.root.dispatchEvent(new Event("input", { bubbles: true })); // the dialog then asks before it discards
  }
}

/** @returns {Promise<string>} "" if the host cancels */
function askForName() {
  const input = nameInput("new-speaker", "");
  const form = element("form", { className: "stack" }, field(t("speakerName"), input), box("row end",
    button(t("cancel"), {}, () => dialog.close()), button(t("addSpeaker"), { className: "primary" })));
  const dialog = openDialog(t("newSpeakerTitle"), form);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    dialog.close(input.value.trim());
  });
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue)));
}
