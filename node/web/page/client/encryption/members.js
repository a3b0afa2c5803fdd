// @ts-check
// The signed list of those who hold an epoch's key, and the order in which participants become the key holder.
import { clip, hex } from "./bytes.js";

/**
 * @typedef {import("../messages.js").KeyMember} Member
 * @typedef {{identity: string, name: string}} Named
 * @typedef {Named & {joinedAtMs: number, role?: string}} Seat a participant, as the node reports them
 * @typedef {Named & {key: string}} Keyed a member, as the page sees them; key is their signer in hexadecimal
 */

/** A key ID has 8 bits for the member, and a list with the longest names must fit in a data packet. */
export const MEMBER_LIMIT = 200;
/** In bytes. */
const NAME_SIZE = 80, IDENTITY_SIZE = 64, SIGNER_SIZE = 32;

/**
 * Epochs share their members, so what follows from one is computed once.
 * @template {object} Key
 * @template Value
 * @param {(key: Key) => Value} compute
 * @returns {(key: Key) => Value}
 */
export function memoized(compute) {
  const values = new WeakMap();
  return (key) => values.get(key) ?? values.set(key, compute(key)).get(key);
}

const hexOf = memoized(hex);

/** @param {{signer: Uint8Array}} member */
export const keyOf = ({ signer }) => hexOf(signer);

/** @type {(member: Member) => Keyed} */
export const describe = memoized((member) => ({ key: keyOf(member), identity: member.identity, name: member.name }));

/** @param {string} name a participant's */
export const listedName = (name) => clip(name, NAME_SIZE);

/**
 * Reports whether two descriptions, such as a list's and the roster's, are of one person under one name.
 * @param {Named} member
 * @param {Named | undefined} other
 */
export const isNamed = (member, other) => member.identity === other?.identity && member.name === listedName(other.name);

/**
 * @param {string} text
 * @param {number} size in bytes of UTF-8, where a UTF-16 code unit takes at most three
 */
const fits = (text, size) => 3 * text.length <= size || clip(text, size) === text;

/** @param {Member} member */
export const isListable = ({ signer, identity, name }) =>
  identity !== "" && signer.length <= SIGNER_SIZE && fits(identity, IDENTITY_SIZE) && fits(name, NAME_SIZE);

/**
 * @param {Member[]} members
 * @param {{removed: number[], added: Member[]}} changes
 * @returns {Member[] | undefined} undefined if the list exceeds a limit, or has an identity or a signer twice. One would
 *   hide a key behind another, and the other would let one key pass for several people.
 */
export function applyChanges(members, { removed, added }) {
  const gone = new Set(removed), next = [...members.filter((_, position) => !gone.has(position)), ...added];
  const valid = next.length <= MEMBER_LIMIT && added.every(isListable)
    && new Set(next.map(({ identity }) => identity)).size === next.length
    && new Set(next.map(keyOf)).size === next.length;
  return valid ? next : undefined;
}

/**
 * Reports whether a has been in the room for longer than b. An absent participant comes last.
 * @param {Seat | undefined} a
 * @param {Seat | undefined} b
 */
export function isSenior(a, b) {
  if (!a || !b) return Boolean(a);
  return a.joinedAtMs === b.joinedAtMs ? a.identity < b.identity : a.joinedAtMs < b.joinedAtMs;
}
