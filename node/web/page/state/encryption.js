// @ts-check
// Compares the signed list of an end-to-end encrypted meeting with the node's roster, and with the keys that the user
// has checked. It says what needs attention.
import { listedName } from "../client/encryption/members.js";
import { t } from "../i18n.js";
import { isDue } from "./effects.js";
import { notify } from "./notices.js";

/** @import { Keyed } from "../client/encryption/status.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {{identity: string, name: string}} Named
 * @typedef {Named & {since: number}} Mismatch
 *
 * @typedef {object} Keys
 * @property {ReadonlyMap<string, Mismatch>} keyless the participants whom the signed list lacks, by identity
 * @property {ReadonlyMap<string, Mismatch>} unlisted those in the signed list whom the roster lacks, by identity
 * @property {number} waitingSince since when the connected page has been unable to encrypt, or Infinity
 * @property {ReadonlySet<string>} checked the signature keys of those with whom the user has compared the code
 * @property {ReadonlyMap<string, Keyed>} unchecked by key, all others who have had a key since the last comparison
 * @property {string} uncheckedHolder the name of one of them who has been the key holder, or ""
 * @property {{text: string, level: import("./problems.js").Level, check: boolean}} warning check offers the code
 */

/** In ms, after which each condition is no longer that of an ordinary join or departure. */
const WAITING_DELAY = 1500, KEYLESS_DELAY = 8000, UNLISTED_DELAY = 20_000;
/** The names in a warning. */
const NAME_LIMIT = 3;
/** More than a warning needs. */
const UNCHECKED_LIMIT = 1000;
/** @type {Keys["warning"]} */
const NO_WARNING = { text: "", level: "info", check: false };

/** @returns {Keys} */
export const initialKeys = () => ({
  keyless: new Map(), unlisted: new Map(), waitingSince: Infinity, checked: new Set(), unchecked: new Map(),
  uncheckedHolder: "", warning: NO_WARNING,
});

/**
 * Records that everyone has confirmed the code. It lasts for the call, in all its rooms.
 * @param {CallState} state
 * @param {Keyed[]} compared those who had the key when the comparison started; a later key has not been checked
 */
export function confirmCode({ keys, room }, compared) {
  if (!room.keys?.code) return;
  const current = new Set(room.keys.members.map(({ key }) => key));
  const confirmed = compared.map(({ key }) => key).filter((key) => current.has(key));
  Object.assign(keys, { checked: new Set([...keys.checked, ...confirmed]), unchecked: new Map(), uncheckedHolder: "" });
  noteUnchecked(keys, room.keys);
}

/**
 * A reload cannot be told from a node that puts its own key under a member's name, so both count.
 * @param {Keys} keys
 * @param {import("../client/encryption/status.js").Status} status
 */
function noteUnchecked(keys, { members, holders }) {
  const isNew = (/** @type {Keyed} */ { key }) => keys.checked.size > 0 && !keys.checked.has(key);
  const added = members.filter(isNew).map((member) => /** @type {const} */ ([member.key, member]));
  keys.unchecked = new Map([...keys.unchecked, ...added].slice(-UNCHECKED_LIMIT));
  const holder = holders.find(isNew);
  if (holder) keys.uncheckedHolder = holder.name || holder.identity;
}

/**
 * @param {Named[]} candidates
 * @param {Named[]} others
 * @param {ReadonlyMap<string, Mismatch>} known
 * @param {number} now
 * @returns {Map<string, Mismatch>} the candidates that are not among the others, under the same name
 */
function mismatches(candidates, others, known, now) {
  const names = new Map(others.map(({ identity, name }) => [identity, listedName(name)]));
  return new Map(candidates.filter(({ identity, name }) => names.get(identity) !== listedName(name))
    .map(({ identity, name }) => [identity, { identity, name, since: known.get(identity)?.since ?? now }]));
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileKeys(state, before) {
  const { room, keys, now } = state, status = room.keys;
  if (!status) return;
  if (status !== before.room.keys) noteUnchecked(keys, status);
  if (!before.entered || status !== before.room.keys || room.participants !== before.room.participants) {
    const present = [...room.participants.values()];
    keys.keyless = mismatches(present, status.members, room.recovering ? new Map() : keys.keyless, now);
    keys.unlisted = mismatches(status.members, present, keys.unlisted, now);
  }
  keys.waitingSince = status.sending || room.recovering ? Infinity : Math.min(keys.waitingSince, now);
  keys.warning = warningOf(state);
  if (room.unreadableMessages > before.room.unreadableMessages) {
    notify(state, t("chatUnreadable"), { important: true });
  }
}

/** @param {Named[]} people */
const namesOf = (people) => people.slice(0, NAME_LIMIT).map(({ name, identity }) => name || identity).join(", ")
  + (people.length > NAME_LIMIT ? "…" : "");

/**
 * An outage hides no warning about secrecy, because a node can prolong it.
 * @param {CallState} state
 * @returns {Keys["warning"]}
 */
function warningOf(state) {
  const { keys, room } = state;
  /** @type {(all: ReadonlyMap<string, Mismatch>, delay: number) => Mismatch[]} */
  const lasting = (all, delay) => [...all.values()].filter(({ since }) => isDue(state, since + delay));
  const unlisted = lasting(keys.unlisted, UNLISTED_DELAY);
  const keyless = room.recovering ? [] : lasting(keys.keyless, KEYLESS_DELAY);
  const waiting = isDue(state, keys.waitingSince + WAITING_DELAY);
  const urgent = [
    keys.uncheckedHolder && t("keyTakeover", { name: keys.uncheckedHolder }),
    unlisted.length && t("keyUnlisted", { names: namesOf(unlisted) }),
  ].filter(Boolean);
  const unchecked = !keys.uncheckedHolder && keys.unchecked.size > 0;
  const text = [
    ...urgent, unchecked && t("keyUnchecked", { names: namesOf([...keys.unchecked.values()]) }),
    waiting ? t("keyWaiting") : keyless.length && t("keyMissing", { names: namesOf(keyless) }),
  ].filter(Boolean).join(" ");
  return text ? { text, level: urgent.length ? "act" : "wait", check: urgent.length > 0 || unchecked } : NO_WARNING;
}
