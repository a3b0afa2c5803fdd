// @ts-check
// The part of the transcript editor in which a host corrects, reassigns, splits, merges and inserts passages.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionForm, box, button, feedbackArea, field, hint, select } from "../../../web/page/ui/widgets.js";
import { formatDuration } from "../state/format.js";
import { TEXT_LENGTH, nameOf, reassign, reassignByName, setText } from "../state/passages.js";
import { breakLine, correct, editorOf, selectPassage } from "../state/transcripteditor.js";
import { passageTools, showOutcome, textID } from "./passagetools.js";
import { textArea } from "./textarea.js";
import { nameInput } from "./voicecards.js";

/** @import { Passage } from "../state/passagefields.js" */
/** @import { EditorView } from "./editordialog.js" */

/** The value of the last entry in the menu of speakers. The others have the index of a voice. */
const NEW_SPEAKER = "new";

/**
 * A transcript has thousands of rows, so only the current one has a toolbar and a full menu of speakers.
 * @param {EditorView} view
 */
export function passageList(view) {
  const { draft: { passages, voices }, current } = editorOf(view.loop.state);
  return box("passages", passages.map((passage) => {
    const { id, text, voice, missing } = passage;
    if (id === current) return passageRow(view, passage, true);
    return memo(id, [text, voice, voices[voice].name, missing], () => passageRow(view, passage, false));
  }));
}

/**
 * @param {EditorView} view
 * @param {Passage} passage
 * @param {boolean} current
 */
function passageRow(view, passage, current) {
  const { id, start } = passage, time = formatDuration(start);
  return h("div", { key: id, class: "passage", onfocusin: () => view.loop.update(selectPassage, id) },
    hint(time),
    speakerMenu(view, passage, current, t("speakerAt", { time })),
    current && passageTools(view, passage),
    // Each letter of a voice's name draws all its rows.
    memo("text", [passage.text, passage.missing], () => passageText(view, passage, t("wordsAt", { time }))));
}

/**
 * @param {EditorView} view
 * @param {Passage} passage
 * @param {string} label
 */
const passageText = (view, { id, text, missing }, label) =>
  textArea(text, (value) => view.loop.update(correct, (draft) => setText(draft, id, value)), {
    id: textID(id), lang: editorOf(view.loop.state).transcript.language ?? "", maxlength: TEXT_LENGTH,
    "aria-label": label, placeholder: missing && t("notTranscribed"),
    onkeydown(event) {
      if (event.key !== "Enter" || event.ctrlKey || event.metaKey || event.isComposing) return;
      event.preventDefault();
      if (event.repeat) return;
      view.loop.update(breakLine, id, event.target.selectionStart);
      showOutcome(view);
    },
  });

/**
 * @param {EditorView} view
 * @param {Passage} passage
 * @param {boolean} full
 * @param {string} label
 */
function speakerMenu(view, { id, voice }, full, label) {
  const { loop } = view, { voices } = editorOf(loop.state).draft;
  // Of the voices that share a name, the passage's own is the one that is listed.
  const listed = full ? [...new Map([...voices.keys(), voice].map((i) => [nameOf(voices[i]), i])).values()] : [voice];
  const options = listed.map((i) => ({ value: String(i), label: voices[i].name }));
  return select({
    value: full ? voice : undefined, "aria-label": label,
    // A pointer opens the menu before some browsers move the focus.
    onpointerdown: () => loop.update(selectPassage, id),
    onchange({ target: { value } }) {
      if (value === NEW_SPEAKER) openNewSpeaker(view, id);
      else loop.update(correct, (draft) => reassign(draft, id, Number(value)));
    },
  }, full ? [...options, { value: NEW_SPEAKER, label: t("newSpeaker") }] : options);
}

/**
 * @param {EditorView} view
 * @param {string} id of the passage
 */
function openNewSpeaker(view, id) {
  const feedback = new Feedback();
  openDialog(t("newSpeakerTitle"), ({ close }) => {
    /** @param {Record<string, unknown>} fields */
    function add({ name }) {
      view.loop.update(correct, (draft) => reassignByName(draft, id, String(name).trim()));
      close();
    }
    return actionForm(feedback, "add-speaker", add,
      field(t("speakerName"), nameInput({ id: "new-speaker", name: "name" })),
      feedbackArea(feedback),
      box("row end", button(t("cancel"), {}, close), button(t("addSpeaker"), { class: "primary" })));
  });
}
