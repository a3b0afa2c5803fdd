// @ts-check
// The signed list of those who hold an epoch's key, and the order in which participants become the key holder.
import { clip } from "./bytes.js";

/**
 * @typedef {import("../messages.js").KeyMember} Member
 * @typedef {{identity: string, name: string, joinedAtMs: number}} Seat a participant, as the node reports them
 */

/** A key ID has 8 bits for the member, and a welcome with the longest names must fit in a data packet. */
export const MEMBER_LIMIT = 200;
/** In bytes. */
const NAME_SIZE = 80, IDENTITY_SIZE = 64, SIGNER_SIZE = 32;

/** @param {string} name a participant's */
export const listedName = (name) => clip(name, NAME_SIZE);

/** @param {string} identity */
export const isListable = (identity) => identity !== "" && clip(identity, IDENTITY_SIZE) === identity;

/**
 * @param {Member[]} members
 * @param {{removed: number[], added: Member[]}} changes
 */
export function applyChanges(members, { removed, added }) {
  const gone = new Set(removed);
  return [...members.filter((_, position) => !gone.has(position)), ...added];
}

/**
 * Reports whether a list is within the limits, and has no identity twice, which would hide a key behind another.
 * @param {Member[]} members
 */
export const isValidList = (members) => members.length <= MEMBER_LIMIT
  && members.every(({ signer }) => signer.length <= SIGNER_SIZE)
  && new Set(members.map(({ identity }) => identity)).size === members.length;

/**
 * Reports whether a has been in the room for longer than b. An absent participant comes last.
 * @param {Seat | undefined} a
 * @param {Seat | undefined} b
 */
export function isSenior(a, b) {
  if (!a || !b) return Boolean(a);
  return a.joinedAtMs === b.joinedAtMs ? a.identity < b.identity : a.joinedAtMs < b.joinedAtMs;
}
