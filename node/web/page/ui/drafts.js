// @ts-check
// Connects a form's controls to its draft, and shows what the user must decide about it.
import { t } from "../i18n.js";
import {
  acceptAudience, audienceChanged, conflictsOf, discardDraft, editFields, isChanged, resolveConflicts, valuesOf,
} from "../state/drafts.js";
import { confirmed } from "./dialogs.js";
import { h } from "./elements.js";
import { box, button, hint } from "./widgets.js";

/** @import { Drafts, Form } from "../state/drafts.js" */
/** @import { Props } from "./elements.js" */

/**
 * @typedef {object} Drafter a loop or a store whose state has drafts
 * @property {Readonly<{drafts: Drafts}>} state
 * @property {(transition: (state: {drafts: Drafts}) => void) => void} update
 */

/** @typedef {ReturnType<typeof bindForm>} Controls */

/**
 * Returns the form's values, and the props of its controls by the name of their field.
 * @param {Drafter} loop
 * @param {Form} form
 */
export function bindForm(loop, form) {
  const values = valuesOf(loop.state, form);
  /** @type {(name: string, value: unknown) => void} */
  const edit = (name, value) => loop.update((state) => editFields(state, form, { [name]: value }));
  return {
    values,
    edit,
    /** @type {(name: string) => Props} for an input or a textarea */
    text: (name) => ({ name, value: values[name] ?? "", oninput: (event) => edit(name, event.target.value) }),
    /** @type {(name: string) => Props} */
    select: (name) => ({ name, value: values[name] ?? "", onchange: (event) => edit(name, event.target.value) }),
    /** @type {(name: string) => Props} */
    checkbox: (name) => ({ name, checked: Boolean(values[name]), onchange: (event) => edit(name, event.target.checked) }),
    /** @type {(name: string, value: string) => Props} */
    radio: (name, value) => ({ name, value, checked: values[name] === value, onchange: () => edit(name, value) }),
  };
}

/**
 * Shows a conflict or a new audience, with the user's choices. It is a live region, so draw it in any case.
 * @param {Drafter} loop
 * @param {Form} form
 * @param {object} words
 * @param {(name: string, stored: any) => string} [words.conflict] names a field, and the value that it has been given
 * @param {string} [words.audience] says who would now get the draft
 */
export function draftNotice(loop, form, { conflict, audience }) {
  const conflicts = conflictsOf(loop.state, form), moved = !conflicts.length && audienceChanged(loop.state, form);
  /** @type {(label: string, transition: (state: {drafts: Drafts}) => void) => import("./elements.js").View} */
  const option = (label, transition) =>
    button(t(label), { key: label, "data-draft": label, class: "tonal" }, () => loop.update(transition));
  return h("div", { class: "draft-notice", role: "alert" },
    conflicts.length > 0 && h("div", { key: "conflict", class: "alert stack" },
      h("p", {}, t("draftConflictNotice")),
      conflict && h("ul", {}, conflicts.map((name) => h("li", { key: name }, conflict(name, form.stored[name])))),
      box("row",
        option("draftTakeTheirs", (state) => resolveConflicts(state, form, "theirs")),
        option("draftKeepMine", (state) => resolveConflicts(state, form, "mine")))),
    moved && h("div", { key: "audience", class: "alert stack" },
      h("p", {}, audience ?? t("draftAudienceNotice")),
      box("row",
        option("draftKeep", (state) => acceptAudience(state, form)),
        option("discard", (state) => discardDraft(state, form)))));
}

/**
 * Asks, and discards the draft if the user agrees.
 * @param {Drafter} loop
 * @param {Form} form
 * @returns {Promise<boolean>} whether it is gone
 */
export async function offerDiscard(loop, form) {
  const agreed = !isChanged(loop.state, form)
    || await confirmed(t("discardChanges"), t("deleteFileConsequence"), t("discard"));
  if (agreed) loop.update((state) => discardDraft(state, form));
  return agreed;
}

/**
 * Says that there are unsaved changes, and offers to discard them. It stands beside the Save button.
 * @param {Drafter} loop
 * @param {Form} form
 */
export const unsavedChanges = (loop, form) => isChanged(loop.state, form) && [
  hint(t("draftUnsaved"), { class: "hint unsaved" }),
  button(t("discard"), { "data-draft": "discard" }, () => offerDiscard(loop, form)),
];
