// @ts-check
// The editor of a transcript: the sample of each voice, the current passage, and the host's edits.
import { t } from "../../../web/page/i18n.js";
import { editFields } from "../../../web/page/state/drafts.js";
import { formatDuration } from "./format.js";
import { draftOf, fieldsOf, partsOf, placeOf, storedOf } from "./passagefields.js";
import { clipOf, stopClip } from "./passageplayer.js";
import { find, halvesOf, insert, merge, mergeRefusal, samplesOf, split } from "./passages.js";

/** @import { Fields } from "../../../web/page/state/drafts.js" */
/** @import { TranscriptEditor } from "./documenteditor.js" */
/** @import { Draft, Passage } from "./passagefields.js" */
/** @import { Edit } from "./passages.js" */
/** @import { Recordings } from "./recordings.js" */
/** @import { Transcript } from "./timeline.js" */

/**
 * @typedef {"listen" | "split" | "merge" | "insert"} Tool
 *
 * @typedef {object} Sample
 * @property {Passage} [passage] as it was when it was chosen, so that screen readers do not repeat each correction
 * @property {boolean} more whether the voice has other passages
 *
 * @typedef {object} Outcome of the last split, merge or insertion
 * @property {string} [refusal]
 * @property {string} [confirmation]
 * @property {number} [caret] its place in the current passage
 *
 * @typedef {object} Passages
 * @property {Transcript} transcript as it is stored
 * @property {Draft} draft
 * @property {Fields} [applied] the edits that the draft has
 * @property {string} [current] the ID of the passage that the host works on
 * @property {Tool} [tool] the tab stop of the current passage's toolbar
 * @property {Record<string, Sample>} samples by the key of a voice
 * @property {Outcome} outcome
 * @property {{control: string}} [playing] the control that is shown as pressed
 * @property {Record<string, string>} sources by the ID of a recording
 */

/** The player's name for the current passage's button. */
export const PASSAGE_CONTROL = "passage";

/**
 * For the transitions and views of the editor's dialog, which only exists while there is one.
 * @param {Readonly<Recordings>} state
 */
export const editorOf = ({ editor }) => /** @type {TranscriptEditor} */ (editor);

/**
 * Returns the editor's state for a version of the transcript. A host who is already editing keeps their place.
 * @param {Readonly<Recordings>} state
 * @param {Transcript} transcript
 * @param {Fields} edits
 * @returns {Passages & {stored: Fields}}
 */
export function loadTranscript({ editor }, transcript, edits) {
  const stored = storedOf(transcript.segments ?? []), draft = draftOf(stored, edits);
  const { current = draft.passages[0]?.id, tool, playing, sources = {} } = editor?.kind === "transcript" ? editor : {};
  const kept = { current, tool, playing, sources };
  return { ...kept, transcript, draft, samples: {}, outcome: {}, stored: fieldsOf(stored, edits) };
}

/**
 * Those that can be played come first.
 * @param {Recordings} state
 * @param {number} voice
 */
function chooseSample(state, voice) {
  const editor = editorOf(state), { key } = editor.draft.voices[voice], all = samplesOf(editor.draft, voice);
  const ordered = [...new Set([...all.filter((passage) => clipOf(state, passage)), ...all])];
  const shown = ordered.findIndex(({ id }) => id === editor.samples[key]?.passage?.id);
  const sample = { passage: ordered[(shown + 1) % ordered.length], more: ordered.length > 1 };
  editor.samples = { ...editor.samples, [key]: sample };
}

/**
 * Keeps the passages in step with the draft, however that has changed, and gives each voice a sample.
 * @param {Recordings} state
 */
export function applyCorrections(state) {
  const { editor } = state;
  if (editor?.kind !== "transcript") return;
  const edits = state.drafts[editor.form.key]?.edits;
  if (edits !== editor.applied) editor.draft = draftOf(editor.draft.stored, edits ?? {});
  editor.applied = edits;
  editor.draft.voices.forEach(({ key }, voice) => key in editor.samples || chooseSample(state, voice));
}

/**
 * @param {Recordings} state
 * @param {number} voice
 */
export function showNextSample(state, voice) {
  stopClip(state);
  chooseSample(state, voice);
}

/**
 * @param {Recordings} state
 * @param {Tool} tool
 */
export function selectTool(state, tool) {
  editorOf(state).tool = tool;
}

/**
 * @param {Recordings} state
 * @param {string} id
 */
function moveTo(state, id) {
  const editor = Object.assign(editorOf(state), { current: id, tool: undefined });
  if (editor.playing?.control === PASSAGE_CONTROL) stopClip(state);
}

/**
 * @param {Recordings} state
 * @param {string} id
 */
export function selectPassage(state, id) {
  if (id !== editorOf(state).current) moveTo(state, id);
}

/**
 * Applies one of the edits of passages.js.
 * @param {Recordings} state
 * @param {(draft: Draft) => Edit} edit
 */
export function correct(state, edit) {
  const { draft, form } = editorOf(state), { fields, current } = edit(draft);
  editFields(state, form, fields);
  if (current) moveTo(state, current);
}

/**
 * @param {Recordings} state
 * @param {string} id
 * @param {number} offset
 */
export function splitPassage(state, id, offset) {
  const editor = editorOf(state), possible = halvesOf(find(editor.draft, id).passage, offset).every(Boolean);
  editor.outcome = possible ? { confirmation: t("splitDone"), caret: 0 } : { refusal: t("splitNeedsCursor") };
  correct(state, (draft) => split(draft, id, offset));
}

/**
 * @param {Recordings} state
 * @param {string} id
 */
export function mergePassage(state, id) {
  const editor = editorOf(state), refusal = mergeRefusal(editor.draft, id);
  const caret = find(editor.draft, id).passage.text.trim().length;
  editor.outcome = refusal ? { refusal: t(`cannotMerge_${refusal}`) } : { confirmation: t("mergeDone"), caret };
  correct(state, (draft) => merge(draft, id));
}

/**
 * @param {Recordings} state
 * @param {string} id
 * @param {"before" | "after"} side
 */
export function insertPassage(state, id, side) {
  const editor = editorOf(state), { position, passage } = find(editor.draft, id);
  editor.outcome = { confirmation: t("insertDone"), caret: 0 };
  correct(state, (draft) => insert(draft, side === "after" ? position + 1 : position, passage.voice));
}

/**
 * A passage is one line, so Enter starts another, like a paragraph in a word processor.
 * @param {Recordings} state
 * @param {string} id
 * @param {number} offset
 */
export function breakLine(state, id, offset) {
  const editor = editorOf(state), [head, tail] = halvesOf(find(editor.draft, id).passage, offset);
  if (head && tail) splitPassage(state, id, offset);
  else if (head || tail) insertPassage(state, id, head ? "after" : "before");
  else editor.outcome = {};
}

/**
 * Says what another host has made of a field that this one has changed too.
 * @param {string} field
 * @param {any} stored
 */
export function describeConflict(field, stored) {
  const [kind, subject] = partsOf(field);
  if (kind === "name") {
    const [, label] = partsOf(subject);
    return stored ? t("conflictName", { label, name: stored }) : t("conflictNoVoice", { label });
  }
  const time = formatDuration(placeOf(subject).start);
  if (!stored) return t("conflictRemoved", { time });
  if (kind === "words") return t("sampleAt", { time, text: stored.text });
  return t("conflictSpeaker", { time, name: partsOf(stored)[1] });
}
