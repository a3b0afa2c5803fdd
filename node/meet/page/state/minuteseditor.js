// @ts-check
// Minutes while a host corrects them. The participants, the summary and each list are one field of the form.
import { editFields, valuesOf } from "../../../web/page/state/drafts.js";
import { entriesOf } from "./evidence.js";

/** @import { Drafts, Fields, Form } from "../../../web/page/state/drafts.js" */
/** @import { MinutesEditor } from "./documenteditor.js" */
/** @import { Entry, Minutes } from "./evidence.js" */

/** @typedef {"decisions" | "actions" | "superseded"} Section */

/**
 * @param {Minutes} minutes
 * @returns {Fields} with one participant on each line
 */
export function fieldsOfMinutes(minutes) {
  const { decisions, actions } = entriesOf(minutes), timed = (/** @type {Entry} */ { text, time }) => ({ text, time });
  return {
    participants: (minutes.participants ?? []).join("\n"), summary: minutes.summary,
    decisions: decisions.map(timed), actions: actions.map(timed), superseded: minutes.superseded ?? [],
  };
}

/**
 * Returns a section as the host has edited it, with the evidence of the stored entries.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {MinutesEditor} editor
 * @param {Section} section
 * @returns {Entry[]}
 */
export function sectionOf(state, { minutes, form }, section) {
  const stored = entriesOf(minutes)[section];
  return valuesOf(state, form)[section].map((/** @type {Entry} */ entry, /** @type {number} */ i) =>
    (stored[i]?.time === entry.time ? { ...stored[i], ...entry } : entry));
}

/**
 * @param {{drafts: Drafts}} state
 * @param {Form} form
 * @param {Section} section
 * @param {number} index
 * @param {string} text the server removes an entry without any
 */
export function setEntry(state, form, section, index, text) {
  const entries = valuesOf(state, form)[section];
  editFields(state, form, { [section]: entries.with(index, { ...entries[index], text }) });
}

/**
 * @param {{drafts: Drafts}} state
 * @param {Form} form
 * @param {Section} section
 */
export function addEntry(state, form, section) {
  editFields(state, form, { [section]: [...valuesOf(state, form)[section], { text: "", time: 0 }] });
}

/**
 * Returns a drafting.Correction. It has the whole text, but only applies to the version from which the unchanged
 * fields come.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {MinutesEditor} editor
 */
export function correctionOf(state, { form }) {
  const values = valuesOf(state, form);
  return { ...values, participants: values.participants.split("\n") };
}
