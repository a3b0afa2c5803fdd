// @ts-check
// The warning of an end-to-end encrypted meeting. Each sentence appears only while its cause lasts, and says what to do.
import { t } from "../i18n.js";
import { isDue } from "./effects.js";

/** @import { Keyed, Named } from "../client/encryption/members.js" */
/** @import { Status } from "../client/encryption/status.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} Warning
 * @property {string} text
 * @property {import("./problems.js").Level} level
 * @property {boolean} check it offers the code
 * @property {Keyed[]} admit it offers to give the key to these
 */

/** In ms, after which each condition is no longer that of an ordinary join, departure or decision. */
const WAITING_DELAY = 1500, UNADMITTED_DELAY = 5000, KEYLESS_DELAY = 10_000, UNCONFIRMED_DELAY = 10_000,
  UNLISTED_DELAY = 20_000;
/** The names in a sentence. */
const NAME_LIMIT = 5;

/** @type {Warning} */
export const NO_WARNING = { text: "", level: "info", check: false, admit: [] };

/** @param {Named[]} people */
export const namesOf = (people) => people.slice(0, NAME_LIMIT).map(({ name, identity }) => name || identity).join(", ")
  + (people.length > NAME_LIMIT ? "…" : "");

/**
 * @param {string} key of a text
 * @param {Named[]} people
 */
const about = (key, people) => (people.length ? t(key, { names: namesOf(people) }) : "");

/**
 * @param {CallState} state
 * @param {ReadonlyMap<string, import("./encryption.js").Mismatch>} mismatches
 * @param {number} delay
 */
const lasting = (state, mismatches, delay) => [...mismatches.values()].filter(({ since }) => isDue(state, since + delay));

/**
 * Says why the user and others cannot hear each other.
 * @param {CallState} state
 * @param {Status} status
 */
function obstacleOf(state, { incompatible, refused, asking, removed }) {
  const { keys, room } = state;
  if (incompatible.some(({ newer }) => newer)) return about("keyNewer", incompatible.filter(({ newer }) => newer));
  if (incompatible.length) return about("keyOlder", incompatible);
  if (refused) return t("keyRefused");
  if (isDue(state, keys.waitingSince + WAITING_DELAY)) return t("keyWaiting");
  const keyless = room.recovering ? [] : lasting(state, keys.keyless, KEYLESS_DELAY);
  const explained = new Set([...asking.map(({ identity }) => identity), ...removed]);
  return about("keyMissing", keyless.filter(({ identity }) => !explained.has(identity)));
}

/**
 * An outage hides no warning about secrecy, because a node can prolong it.
 * @param {CallState} state
 * @param {Status} status
 * @returns {Warning}
 */
export function warningOf(state, status) {
  const { keys } = state, unchecked = [...keys.unchecked.values()];
  const unadmitted = isDue(state, keys.unadmittedSince + UNADMITTED_DELAY) ? status.unadmitted : [];
  const unconfirmed = status.unconfirmed
    .filter(({ key }) => isDue(state, (keys.decisions.unconfirmed.get(key) ?? Infinity) + UNCONFIRMED_DELAY));
  const unlisted = lasting(state, keys.unlisted, UNLISTED_DELAY);
  const urgent = [
    about("keyTakeover", unchecked.filter(({ holder }) => holder)), about("keyUnlisted", unlisted),
    about("keyUnconfirmed", unconfirmed), about("keyUnadmitted", unadmitted),
  ].filter(Boolean);
  // The button admits only those whom the text names.
  const admit = (unadmitted.length ? unadmitted : status.asking).slice(0, NAME_LIMIT);
  const text = [
    ...urgent, about("keyUnchecked", unchecked.filter(({ holder }) => !holder)),
    unadmitted.length ? "" : [about("keyAsking", status.asking), obstacleOf(state, status)],
  ].flat().filter(Boolean).join(" ");
  if (!text) return NO_WARNING;
  return { text, level: urgent.length ? "act" : "wait", check: unchecked.length + unlisted.length > 0, admit };
}
