// @ts-check
// The dialogs in which a host corrects a transcript or minutes.
import { element } from "/assets/dom.js";
import { t } from "/assets/i18n.js";
import { formatDuration } from "./format.js";
import { speakerOf } from "./timeline.js";
import { Feedback, box, button, confirmed, field, hint, openDialog } from "./widgets.js";

/** @import { Transcript } from "./timeline.js" */
/** @import { Minutes } from "./readers.js" */
/** @typedef {(correction: object) => Promise<unknown>} Save */

/** The server allows 256 and 4,096 bytes, and a character can take three. */
const NAME_LENGTH = 85, TEXT_LENGTH = 1365;

/**
 * @param {string} value
 * @param {Partial<HTMLTextAreaElement>} properties
 */
const textArea = (value, properties) =>
  element("textarea", { value, dir: "auto", rows: Math.min(12, 1 + Math.floor(value.length / 70)), ...properties });

/**
 * @param {string} title
 * @param {() => Promise<unknown>} save the dialog stays open if it fails
 * @param {Node[]} fields
 */
function openEditor(title, save, ...fields) {
  const feedback = new Feedback();
  let changed = false;
  const cancel = async () => {
    if (!changed || await confirmed(t("discardChanges"), t("deleteFileConsequence"), t("discard"))) dialog.close();
  };
  const form = feedback.form(() => save().then(() => dialog.close()), ...fields,
    box("editor-actions", feedback.root, box("row end", hint(t("originalKept")), button(t("cancel"), {}, cancel),
      button(t("saveChanges"), { id: "save-changes", className: "primary" }))));
  form.addEventListener("input", () => { changed = true; });
  // In a long transcript, the button is hundreds of tab stops away.
  form.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  });
  const dialog = openDialog(title, form);
  dialog.classList.add("editor");
  dialog.addEventListener("cancel", (event) => {
    event.preventDefault();
    cancel();
  });
}

/**
 * @param {Transcript} transcript
 * @param {Save} save
 */
export function editTranscript({ segments, language: lang = "" }, save) {
  const rows = (segments ?? []).map((segment, index) => {
    const time = formatDuration(segment.start), before = { name: speakerOf(segment), text: segment.text };
    const name = element("input", {
      value: before.name, required: true, maxLength: NAME_LENGTH, ariaLabel: t("speakerAt", { time }),
    });
    name.setAttribute("list", "speaker-names");
    const text = textArea(before.text, {
      lang, maxLength: TEXT_LENGTH, ariaLabel: t("wordsAt", { time }),
      placeholder: segment.missing ? t("notTranscribed") : "",
    });
    return { index, before, name, text, root: box("passage", hint(time), name, text) };
  });
  const names = [...new Set(rows.map(({ before }) => before.name))];
  const options = names.map((value) => element("option", { value }));
  const renamers = names.map((name, i) => {
    const input = element("input", { id: `speaker-${i}`, value: name, required: true, maxLength: NAME_LENGTH });
    /** @type {typeof rows} */
    let own = [];
    input.addEventListener("focus", () => { own = rows.filter((row) => row.name.value === options[i].value); });
    input.addEventListener("input", () => {
      options[i].value = input.value;
      for (const row of own) row.name.value = input.value;
    });
    return field(t("renameSpeaker", { name }), input);
  });
  const corrections = () => rows
    .filter(({ before, name, text }) => name.value !== before.name || text.value !== before.text)
    .map(({ index, name, text }) => ({ index, name: name.value, text: text.value }));
  openEditor(t("edit_transcript"), () => save({ segments: corrections() }), box("fields", ...renamers),
    element("datalist", { id: "speaker-names" }, ...options), hint(t("emptyRemoves")), ...rows.map((row) => row.root));
}

/**
 * @template {{text: string}} Entry
 * @param {string} title
 * @param {Entry[]} entries
 * @param {string} lang
 * @param {{label: string, entry: Entry}} [addition]
 */
function entryList(title, entries, lang, addition) {
  const list = box("stack tight");
  /** @param {Entry} entry */
  const add = (entry) => {
    const ariaLabel = `${title} ${list.childElementCount + 1}`;
    return { entry, area: list.appendChild(textArea(entry.text, { lang, ariaLabel })) };
  };
  const rows = entries.map(add);
  const more = addition && button(addition.label, { className: "add-entry tonal small", icon: "add" }, () => {
    rows.push(add(addition.entry));
    rows[rows.length - 1].area.focus();
  });
  return {
    root: box("stack tight", (more || rows.length > 0) && element("h3", {}, title), list, box("row", more)),
    read: () => rows.map(({ entry, area }) => ({ ...entry, text: area.value })),
  };
}

/**
 * @param {Minutes} minutes
 * @param {Save} save
 */
export function editMinutes({ language: lang = "", ...minutes }, save) {
  const participants = textArea((minutes.participants ?? []).join("\n"), { id: "minutes-participants", rows: 3 });
  const summary = textArea(minutes.summary, { id: "minutes-summary", lang, required: true, rows: 6 });
  /**
   * @param {string} title
   * @param {string} label
   * @param {string[] | null} texts
   * @param {number[]} times
   */
  const timed = (title, label, texts, times = []) => entryList(t(title),
    (texts ?? []).map((text, i) => ({ text, time: times[i] ?? 0 })), lang,
    { label: t(label), entry: { text: "", time: 0 } });
  const decisions = timed("minutesDecisions", "addDecision", minutes.decisions, minutes.decision_times);
  const actions = timed("minutesActions", "addAction", minutes.actions, minutes.action_times);
  const superseded = entryList(t("minutesSuperseded"), minutes.superseded ?? [], lang);
  openEditor(t("edit_minutes"), () => save({
    summary: summary.value, participants: participants.value.split("\n"),
    decisions: decisions.read(), actions: actions.read(), superseded: superseded.read(),
  }), field(t("participantsPerLine"), participants), field(t("minutesSummary"), summary), hint(t("emptyRemoves")),
  decisions.root, actions.root, superseded.root);
}
