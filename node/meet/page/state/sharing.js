// @ts-check
// The links by which hosts share the files that they choose. Each is a form, whose fields are the IDs of the files.
import { discardDraft, valuesOf } from "../../../web/page/state/drafts.js";
import { ApiError, codeOf } from "../client/api.js";
import { readAgain } from "./loop/polling.js";
import { fail, runTask, saveDraft } from "./loop/tasks.js";

/** @import { Call } from "./calls.js" */
/** @import { Recordings } from "./recordings.js" */
/** @import { Item } from "./timeline.js" */

/**
 * @typedef {{id: string, path: string, items: string[]}} Share
 *
 * @typedef {object} Link an existing one, or the form for a new one
 * @property {Share} [share]
 * @property {Item[]} choices the files that it has or can get
 * @property {Item[]} unapproved the documents that it cannot get yet
 * @property {import("../../../web/page/state/drafts.js").Form} form
 */

const FORM_PREFIX = "link ";

/**
 * Only finished recordings and approved documents are offered.
 * @param {Item} item
 */
const isOffered = ({ kind, state, edition }) => state === "ready" && (kind === "recording" || edition === "approved");

/**
 * @param {Call} call
 * @param {Item[]} items of the meeting
 * @param {Share[]} shares of the meeting
 * @returns {Link[]} the form for a new link is last
 */
function linksOf({ key, recordings, texts }, items, shares) {
  const own = [...recordings, ...texts].flatMap(({ original: { id } }) =>
    items.filter((item) => item.id === id || item.original === id));
  const unapproved = texts.map(({ original }) => original).filter(({ id, state }) =>
    state === "ready" && !own.some((item) => item.original === id && isOffered(item)));
  /** @type {(share?: Share) => Link} */
  const link = (share) => {
    const has = (/** @type {Item} */ { id }) => Boolean(share?.items.includes(id));
    const choices = own.filter((item) => has(item) || isOffered(item));
    const stored = Object.fromEntries(choices.map((item) => [item.id, has(item)]));
    const form = { key: FORM_PREFIX + (share?.id ?? `new ${key}`), stored };
    return { share, choices, unapproved: unapproved.filter((item) => !has(item)), form };
  };
  const existing = shares.filter((share) => own.some(({ id }) => share.items.includes(id))).map(link), added = link();
  return added.choices.length + added.unapproved.length > 0 ? [...existing, added] : existing;
}

/**
 * The draft of a link ends with the link.
 * @param {Recordings} state
 * @param {Share[]} shares
 */
export function showLinks(state, shares) {
  state.links = Object.fromEntries(state.calls.map((call) => [call.key, linksOf(call, state.items, shares)]));
  const keys = new Set(Object.values(state.links).flat().map(({ form }) => form.key));
  for (const key in state.drafts) if (key.startsWith(FORM_PREFIX) && !keys.has(key)) discardDraft(state, { key });
}

/**
 * Counts the links to any edition of a file.
 * @param {Readonly<Recordings>} state
 * @param {string} id of the original
 */
export function countLinks({ listing, items }, id) {
  const ids = items.filter((item) => item.id === id || item.original === id).map((item) => item.id);
  return (listing?.shares ?? []).filter((share) => share.items.some((shared) => ids.includes(shared))).length;
}

/**
 * Opens or closes the form for a new link.
 * @param {Recordings} state
 * @param {Link} link
 * @param {boolean} open
 */
export function toggleNewLink(state, { form }, open) {
  state.opened[form.key] = open;
}

/**
 * Creates a link, or changes its files.
 * @param {Recordings} state
 * @param {Link} link
 * @param {string} newID random
 */
export function saveLink(state, { share, choices, form }, newID) {
  const values = valuesOf(state, form), chosen = choices.map(({ id }) => id).filter((id) => values[id]);
  if (!chosen.length) throw new ApiError("nothing_chosen");
  const others = share?.items.filter((id) => !(id in form.stored)) ?? []; // deleting a file can divide a call in two
  const body = { id: share?.id ?? newID, files: [...chosen, ...others], seen: share?.items };
  saveDraft(state, () => form, ({ client }) => client.post("/shares", body), (later) => {
    later.opened[form.key] = false;
    readAgain(later, "files");
  }, (later, err) => {
    if (codeOf(err) === "share_changed") readAgain(later, "files");
    // A v1.4.0 node requires the field "items".
    fail(later, codeOf(err) === "invalid" ? new ApiError("revision_unsupported") : err);
  });
}

/**
 * @param {Recordings} state
 * @param {Share} share
 */
export function unshare(state, { id }) {
  runTask(state, ({ client }) => client.request("DELETE", `/shares/${id}`), (later) => readAgain(later, "files"));
}
