// @ts-check
// The part of the transcript editor in which a host corrects, reassigns, splits, merges and inserts passages.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionForm, box, button, feedbackArea, field, hint, select } from "../../../web/page/ui/widgets.js";
import { formatDuration } from "../state/format.js";
import { TEXT_LENGTH, nameOf, reassign, setText } from "../state/passages.js";
import { textArea } from "./editordialog.js";
import { passageTools, placeCaret, textID } from "./passagetools.js";
import { nameInput } from "./voicecards.js";

/** @import { Passage } from "../state/passages.js" */
/** @import { TranscriptEditor } from "../state/transcripteditor.js" */

/** The value of the last entry in the menu of speakers. The others have the index of a voice. */
const NEW_SPEAKER = "new";

/**
 * A transcript has thousands of rows, so only the current one has a toolbar and a full menu of speakers.
 * @param {TranscriptEditor} editor
 */
export function passageList(editor) {
  const { passages, voices, current } = editor.state;
  return box("passages", passages.map((passage) => (passage.id === current ? passageRow(editor, passage, true)
    : memo(String(passage.id), [passage, voices[passage.voice]], () => passageRow(editor, passage, false)))));
}

/**
 * @param {TranscriptEditor} editor
 * @param {Passage} passage
 * @param {boolean} current
 */
function passageRow(editor, passage, current) {
  const { id, start } = passage, time = formatDuration(start);
  return h("div", { key: id, class: "passage", onfocusin: () => editor.select(id) },
    hint(time),
    speakerMenu(editor, passage, current, t("speakerAt", { time })),
    current && passageTools(editor, passage),
    // Each letter of a voice's name draws all its rows.
    memo("text", [passage], () => passageText(editor, passage, t("wordsAt", { time }))));
}

/**
 * @param {TranscriptEditor} editor
 * @param {Passage} passage
 * @param {string} label
 */
const passageText = (editor, { id, text, missing }, label) =>
  textArea(text, (value) => editor.update(setText, id, value), {
    id: textID(id), lang: editor.language, maxlength: TEXT_LENGTH, "aria-label": label,
    placeholder: missing && t("notTranscribed"),
    onkeydown(event) {
      if (event.key !== "Enter" || event.ctrlKey || event.metaKey || event.isComposing) return;
      event.preventDefault();
      if (!event.repeat) placeCaret(editor, editor.breakLine(id, event.target.selectionStart));
    },
  });

/**
 * @param {TranscriptEditor} editor
 * @param {Passage} passage
 * @param {boolean} full
 * @param {string} label
 */
function speakerMenu(editor, { id, voice }, full, label) {
  const { voices } = editor.state;
  // Of the voices that share a name, the passage's own is the one that is listed.
  const listed = full ? [...new Map([...voices.keys(), voice].map((i) => [nameOf(voices[i]), i])).values()] : [voice];
  const options = listed.map((i) => ({ value: String(i), label: voices[i].name }));
  return select({
    value: full ? voice : undefined, "aria-label": label,
    // A pointer opens the menu before some browsers move the focus.
    onpointerdown: () => editor.select(id),
    onchange({ target: { value } }) {
      if (value === NEW_SPEAKER) openNewSpeaker(editor, id);
      else editor.update(reassign, id, Number(value));
    },
  }, full ? [...options, { value: NEW_SPEAKER, label: t("newSpeaker") }] : options);
}

/**
 * @param {TranscriptEditor} editor
 * @param {number} id of the passage
 */
function openNewSpeaker(editor, id) {
  const feedback = new Feedback();
  openDialog(t("newSpeakerTitle"), ({ close }) => {
    /** @param {Record<string, unknown>} fields */
    function add({ name }) {
      editor.reassignByName(id, String(name).trim());
      close();
    }
    return actionForm(feedback, "add-speaker", add,
      field(t("speakerName"), nameInput({ id: "new-speaker", name: "name" })),
      feedbackArea(feedback),
      box("row end", button(t("cancel"), {}, close), button(t("addSpeaker"), { class: "primary" })));
  });
}
