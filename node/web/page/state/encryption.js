// @ts-check
// Compares the signed list of an end-to-end encrypted meeting with the node's roster, and with the keys that the user
// has checked. keywarnings.js says what of it needs attention, and keydecisions.js has a host's part.
import { isNamed, listedName } from "../client/encryption/members.js";
import { t } from "../i18n.js";
import { isDue } from "./effects.js";
import { initialDecisions, reconcileDecisions } from "./keydecisions.js";
import { NO_WARNING, warningOf } from "./keywarnings.js";
import { notify } from "./notices.js";

/** @import { Keyed, Named } from "../client/encryption/members.js" */
/** @import { Status } from "../client/encryption/status.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {Named & {since: number}} Mismatch
 * @typedef {Keyed & {since: number, holder: boolean}} Unchecked holder is set once they have been the key holder
 *
 * @typedef {object} Keys
 * @property {ReadonlyMap<string, Mismatch>} keyless the participants whom the signed list lacks, by identity
 * @property {ReadonlyMap<string, Mismatch>} unlisted those who can decrypt the user although the roster lacks them, by
 *   identity. since includes their earlier absences.
 * @property {ReadonlyMap<string, {time: number, at: number}>} absences by identity, of those who are not unlisted now
 * @property {number} waitingSince since when the connected page has been unable to encrypt, or Infinity
 * @property {number} unadmittedSince since when the key holder has listed someone against the hosts' word, or Infinity
 * @property {ReadonlyMap<string, Keyed>} checked by pin, those with whom the user has compared the code
 * @property {ReadonlyMap<string, Unchecked>} unchecked by pin, the others who have the key
 * @property {ReadonlyMap<string, Keyed>} departed by pin, the others who have had it since the last comparison
 * @property {import("./keydecisions.js").Decisions} decisions
 * @property {import("./keywarnings.js").Warning} warning
 */

/** In ms. A key that has not been checked is named for this long, however briefly it was listed. */
const READING_TIME = 10_000;
/** An absence is forgotten this many times more slowly than it has built up, so a node gains nothing by flickering. */
const FORGETTING_RATIO = 3;
/** More than the dialog of the code lists. */
const DEPARTED_LIMIT = 2000;

/** @returns {Keys} */
export const initialKeys = () => ({
  keyless: new Map(), unlisted: new Map(), absences: new Map(), waitingSince: Infinity, unadmittedSince: Infinity,
  checked: new Map(), unchecked: new Map(), departed: new Map(), decisions: initialDecisions(), warning: NO_WARNING,
});

/**
 * A comparison vouches for a key under one name. The identity is on no screen, and can change with a new admission.
 * @param {Keyed} member
 */
const pinOf = ({ key, name }) => `${key} ${name}`;

/**
 * A reload cannot be told from a node that puts its own key under a member's name, so both count.
 * @param {Readonly<Keys>} keys
 * @param {Keyed} member
 * @returns {boolean} false before a comparison
 */
export const isUnchecked = ({ checked }, member) => checked.size > 0 && !checked.has(pinOf(member));

/**
 * Records that everyone has confirmed a code. It lasts for the call, in all its rooms.
 * @param {CallState} state
 * @param {Keyed[]} covered the list for which that code stands
 */
export function confirmCode(state, covered) {
  const { keys, room } = state;
  keys.checked = new Map([...keys.checked, ...covered.map((member) => /** @type {const} */ ([pinOf(member), member]))]);
  Object.assign(keys, { unchecked: new Map(), departed: new Map() });
  if (room.keys) noteUnchecked(state, room.keys);
}

/**
 * Returns the key for a private message to a participant, or why there is none that the user could mean.
 * @param {Readonly<CallState>} state
 * @param {Named} participant
 * @returns {Keyed | "recipientKeyless" | "recipientReplaced"}
 */
export function privateKeyOf({ keys, room }, participant) {
  const member = room.keys?.members.find((other) => isNamed(other, participant));
  if (!member) return "recipientKeyless";
  const earlier = (/** @type {Keyed} */ { identity, name }) => identity === member.identity || name === member.name;
  return isUnchecked(keys, member) && [...keys.checked.values()].some(earlier) ? "recipientReplaced" : member;
}

/**
 * @param {CallState} state
 * @param {Status} status
 */
function noteUnchecked({ keys, now }, { members, holders }) {
  const unchecked = new Map(keys.unchecked), holding = new Set(holders.map(pinOf));
  for (const member of members.filter((other) => isUnchecked(keys, other))) {
    const pin = pinOf(member), known = unchecked.get(pin);
    if (!known || (holding.has(pin) && !known.holder)) unchecked.set(pin, { ...member, since: now, holder: holding.has(pin) });
  }
  keys.unchecked = unchecked;
}

/**
 * Moves the unchecked keys that are no longer listed out of the warning.
 * @param {CallState} state
 * @param {Status} status
 */
function noteDeparted(state, { members }) {
  const { keys } = state, listed = new Set(keys.unchecked.size ? members.map(pinOf) : []);
  const gone = [...keys.unchecked].filter(([pin, { since }]) => !listed.has(pin) && isDue(state, since + READING_TIME));
  if (gone.length === 0) return;
  keys.departed = new Map([...keys.departed, ...gone].slice(-DEPARTED_LIMIT));
  keys.unchecked = new Map([...keys.unchecked].filter(([pin]) => !gone.some(([other]) => other === pin)));
}

/**
 * @param {Named[]} candidates
 * @param {Named[]} others
 * @param {(identity: string) => number} sinceOf
 * @returns {Map<string, Mismatch>} the candidates that are not among the others, under the same name
 */
function mismatches(candidates, others, sinceOf) {
  const named = new Set(others.map(({ identity, name }) => JSON.stringify([identity, listedName(name)])));
  return new Map(candidates.filter(({ identity, name }) => !named.has(JSON.stringify([identity, listedName(name)])))
    .map(({ identity, name }) => [identity, { identity, name, since: sinceOf(identity) }]));
}

/**
 * @param {CallState} state
 * @param {Status} status
 */
function compareWithRoster({ keys, room, now }, { members, sending }) {
  const present = [...room.participants.values()], { keyless, unlisted } = keys;
  /** @param {string} identity */
  function absenceOf(identity) {
    const { time = 0, at = now } = keys.absences.get(identity) ?? {};
    return Math.max(0, time - (now - at) / FORGETTING_RATIO);
  }
  keys.keyless = mismatches(present, members, (identity) => (room.recovering ? now : keyless.get(identity)?.since ?? now));
  // Without a key of its own, the page has an outdated list, and sends nothing to those in it.
  keys.unlisted = mismatches(sending ? members : [], present,
    (identity) => unlisted.get(identity)?.since ?? now - absenceOf(identity));
  const ended = [...unlisted.values()].filter(({ identity }) => !keys.unlisted.has(identity));
  keys.absences = new Map([
    ...[...keys.absences].filter(([identity]) => absenceOf(identity) > 0),
    ...ended.map(({ identity, since }) => /** @type {const} */ ([identity, { time: now - since, at: now }])),
  ]);
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileKeys(state, before) {
  const { room, keys, now } = state, status = room.keys;
  if (!status) return;
  if (status !== before.room.keys) noteUnchecked(state, status);
  noteDeparted(state, status);
  const changed = status.members !== before.room.keys?.members || status.sending !== before.room.keys.sending
    || room.participants !== before.room.participants || room.recovering !== before.room.recovering;
  if (changed || !before.entered) compareWithRoster(state, status);
  keys.waitingSince = status.sending || room.recovering ? Infinity : Math.min(keys.waitingSince, now);
  keys.unadmittedSince = status.unadmitted.length ? Math.min(keys.unadmittedSince, now) : Infinity;
  reconcileDecisions(state, before, status);
  keys.warning = warningOf(state, status);
  if (room.unreadableMessages > before.room.unreadableMessages) {
    notify(state, t("chatUnreadable"), { important: true });
  }
}
