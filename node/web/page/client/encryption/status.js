// @ts-check
// What users are told about a room's keys.
import { HISTORY_LIMIT } from "./acquaintances.js";
import { bigEndian, concat, vector } from "./bytes.js";
import { HYBRID } from "./kem.js";
import { describe, memoized } from "./members.js";

/** @import { Keyed, Member, Named } from "./members.js" */

/**
 * @typedef {object} Lists
 * @property {Keyed[]} members all who can decrypt what the page sends, the key holder first
 * @property {Keyed[]} holders those among them who have made a key. There are several while the key holder changes.
 * @property {boolean} holding the page is the key holder
 * @property {Keyed[]} former the others who have shared a key with the page during the call
 * @property {boolean} formerTruncated
 * @property {string[]} removed the identities of those among them whom a host has removed
 * @property {string} code the security code, or ""
 * @property {Keyed[]} covered the list that it stands for
 * @property {boolean} late the others compare a list from before this page had the key
 * @property {boolean} postQuantum all members have received the key by the hybrid KEM
 *
 * @typedef {object} Standing
 * @property {boolean} sending the page has a key to encrypt with
 * @property {boolean} locked a new key needs an admission
 * @property {boolean} refused this page waits for one
 * @property {Keyed[]} asking those who wait for one from this page's user
 * @property {Keyed[]} unadmitted those who have the key without one. The page then encrypts nothing.
 * @property {number} decided counts the user's decisions that the page acts on
 * @property {Keyed[]} unconfirmed the members whose pages have not confirmed them all
 * @property {(Named & {newer: boolean})[]} incompatible participants with another version of the protocol
 *
 * @typedef {Lists & Standing} Status
 */

/** @type {Status} */
export const NO_KEY = {
  members: [], holders: [], holding: false, former: [], formerTruncated: false, removed: [], code: "", covered: [],
  late: false, postQuantum: false, sending: false, locked: false, refused: false, asking: [], unadmitted: [],
  decided: 0, unconfirmed: [], incompatible: [],
};

/** 50 digits are 166 bits. A key holder chooses the list that each page sees, so a collision must be out of reach. */
const CODE_DIGITS = 50;

/** @type {(member: Member) => Uint8Array} */
const entryOf = memoized(({ signer, identity, name, kem }) => vector(signer, identity, name, bigEndian(kem, 4)));

/** @type {(member: Member) => string} */
const labelOf = memoized((member) => JSON.stringify(describe(member)));

/**
 * @param {Uint8Array} context
 * @param {Member[]} members
 */
async function codeOf(context, members) {
  const digest = await crypto.subtle.digest("SHA-256", concat(vector("maille 2 code", context), ...members.map(entryOf)));
  const value = new Uint8Array(digest).reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);
  return String(value % 10n ** BigInt(CODE_DIGITS)).padStart(CODE_DIGITS, "0");
}

/**
 * @param {Member[]} members
 * @returns {Keyed[]} without repetitions
 */
const describeAll = (members) => [...new Map(members.map((member) => [labelOf(member), describe(member)])).values()];

/**
 * @param {import("./agreement.js").Party} party
 * @param {ReadonlyMap<string, Member>} history by key
 * @returns {Promise<Lists>}
 */
export async function listsOf({ context, keyring, access }, history) {
  const { active, latest, frozen } = keyring, lists = active.toReversed().map(({ members }) => members);
  const permitted = (/** @type {Member} */ member) => access.permits(member);
  const listed = [...new Set(/** @type {Member[]} */ ([]).concat(...lists))].filter(permitted), members = describeAll(listed);
  const current = new Set(members.map(({ key }) => key)), covered = frozen ?? latest?.members ?? [];
  return {
    members, holders: describeAll(lists.map(([first]) => first).filter(permitted)), holding: latest?.position === 0,
    former: [...history].flatMap(([key, member]) => (current.has(key) ? [] : [describe(member)])),
    removed: [...history.values()].filter((member) => access.isRemoved(member)).map(({ identity }) => identity),
    formerTruncated: history.size >= HISTORY_LIMIT, covered: covered.map(describe), late: frozen?.length === 0,
    postQuantum: listed.length > 0 && listed.every(({ kem }) => kem === HYBRID),
    code: covered.length > 0 ? await codeOf(context, covered) : "",
  };
}
