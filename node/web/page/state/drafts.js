// @ts-check
// What the user has entered and not yet saved or sent. Every form and composer keeps it here, in state.drafts.
//
// A draft holds only the fields that the user has changed, each with the value that they saw before. So a save leaves
// the other fields alone, and a field that someone else has changed meanwhile is a conflict. A draft also holds its
// audience, and is not sent to another one until the user agrees.

/**
 * @typedef {Record<string, any>} Fields by name. The values survive JSON, and are compared in it.
 *
 * @typedef {object} Draft
 * @property {Fields} edits
 * @property {Fields} seen the stored value of each edited field, when the user started to change it
 * @property {string} audience
 *
 * @typedef {Record<string, Draft>} Drafts by the key of their form
 *
 * @typedef {object} Form
 * @property {string} key unique among the forms of one state
 * @property {Fields} stored as the server last reported them, or the initial values of something new
 * @property {string} [audience] identifies who would get it, if that can change
 */

/** Why a draft must not be sent yet. The form's notice offers the choices. */
export class DraftError extends Error {
  /** @param {"draftConflict" | "draftAudience"} kind the key of the translation */
  constructor(kind) {
    super(kind);
    this.kind = kind;
  }
}

/** @type {(a: unknown, b: unknown) => boolean} */
const same = (a, b) => JSON.stringify(a ?? null) === JSON.stringify(b ?? null);

/** @type {(fields: Fields, keep: (name: string) => boolean) => Fields} */
const filter = (fields, keep) => Object.fromEntries(Object.entries(fields).filter(([name]) => keep(name)));

/**
 * @param {{drafts: Drafts}} state
 * @param {string} key
 * @param {Draft} draft is removed if it has no edits
 */
function put(state, key, { edits, seen, audience }) {
  state.drafts = filter(state.drafts, (other) => other !== key);
  if (Object.keys(edits).length) state.drafts[key] = { edits, seen: filter(seen, (name) => name in edits), audience };
}

/**
 * Returns what a save must send.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {Form} form
 */
export function changesOf({ drafts }, { key, stored }) {
  const edits = drafts[key]?.edits ?? {};
  return filter(edits, (name) => !same(edits[name], stored[name]));
}

/**
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {Form} form
 */
export const isChanged = (state, form) => Object.keys(changesOf(state, form)).length > 0;

/**
 * Returns what the form shows.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {Form} form
 * @returns {Fields}
 */
export const valuesOf = ({ drafts }, { key, stored }) => ({ ...stored, ...drafts[key]?.edits });

/**
 * @param {{drafts: Drafts}} state
 * @param {Form} form
 * @param {Fields} fields their new values
 */
export function editFields(state, { key, stored, audience = "" }, fields) {
  const draft = state.drafts[key] ?? { edits: {}, seen: {}, audience }, edits = { ...draft.edits, ...fields };
  const seen = { ...Object.fromEntries(Object.keys(fields).map((name) => [name, stored[name] ?? null])), ...draft.seen };
  put(state, key, { ...draft, seen, edits: filter(edits, (name) => !same(edits[name], stored[name])) });
}

/**
 * Call it when the stored values arrive. An edit that has become the stored value could otherwise return as a conflict.
 * @param {{drafts: Drafts}} state
 * @param {Form} form
 */
export const dropStoredEdits = (state, form) => editFields(state, form, {});

/**
 * Returns the names of the fields that both the user and someone else have changed, to different values.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {Form} form
 */
export const conflictsOf = (state, form) =>
  Object.keys(changesOf(state, form)).filter((name) => !same(state.drafts[form.key].seen[name], form.stored[name]));

/**
 * @param {{drafts: Drafts}} state
 * @param {Form} form
 * @param {"mine" | "theirs"} winner of every conflict. The user's other changes stay.
 */
export function resolveConflicts(state, form, winner) {
  const conflicts = conflictsOf(state, form), draft = state.drafts[form.key];
  if (!conflicts.length) return;
  const seen = { ...draft.seen, ...Object.fromEntries(conflicts.map((name) => [name, form.stored[name] ?? null])) };
  const edits = filter(draft.edits, (name) => winner === "mine" || !conflicts.includes(name));
  put(state, form.key, { ...draft, seen, edits });
}

/**
 * Reports whether the draft was written for another audience than the one that would get it.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {Form} form
 */
export const audienceChanged = (state, form) =>
  isChanged(state, form) && state.drafts[form.key].audience !== (form.audience ?? "");

/**
 * The user has agreed that the draft is for the form's audience.
 * @param {{drafts: Drafts}} state
 * @param {Form} form
 */
export function acceptAudience(state, { key, audience = "" }) {
  if (state.drafts[key]) put(state, key, { ...state.drafts[key], audience });
}

/**
 * Returns the changes to send, and the values that they replace, which the server compares with its own.
 * @param {Readonly<{drafts: Drafts}>} state
 * @param {Form} form
 * @returns {{changes: Fields, seen: Fields}}
 * @throws {DraftError} if the user must decide something first
 */
export function submissionOf(state, form) {
  if (conflictsOf(state, form).length) throw new DraftError("draftConflict");
  if (audienceChanged(state, form)) throw new DraftError("draftAudience");
  const changes = changesOf(state, form);
  return { changes, seen: filter(state.drafts[form.key]?.seen ?? {}, (name) => name in changes) };
}

/**
 * The changes have arrived. What the user has entered since they were sent stays.
 * @param {{drafts: Drafts}} state
 * @param {string} key
 * @param {Fields} sent
 * @param {Fields} [stored] the form's stored values from now on, unless they are the sent ones
 */
export function draftArrived(state, key, sent, stored = sent) {
  const draft = state.drafts[key];
  if (!draft) return;
  const edits = filter(draft.edits, (name) => !(name in sent && same(draft.edits[name], sent[name])));
  const seen = { ...draft.seen, ...Object.fromEntries(Object.keys(sent).map((name) => [name, stored[name] ?? null])) };
  put(state, key, { ...draft, edits, seen });
}

/**
 * Only the user may cause this, or the end of what the draft was about.
 * @param {{drafts: Drafts}} state
 * @param {Pick<Form, "key">} form
 */
export function discardDraft(state, { key }) {
  if (state.drafts[key]) put(state, key, { edits: {}, seen: {}, audience: "" });
}
