// @ts-check
// What users are told about a room's keys.
import { HISTORY_LIMIT } from "./acquaintances.js";
import { equal, hex, vector } from "./bytes.js";
import { HYBRID } from "./kem.js";

/** @import { Member } from "./members.js" */

/**
 * @typedef {{key: string, identity: string, name: string}} Keyed someone in a signed list; key is their signature key
 *
 * @typedef {object} Status
 * @property {boolean} sending the page has a key to encrypt with
 * @property {Keyed[]} members all who can decrypt what the page sends, the key holder first
 * @property {Keyed[]} holders those among them who have made a key. There are several while the key holder changes.
 * @property {boolean} holding the page is the key holder
 * @property {Keyed[]} former the others who have shared a key with the page during the call
 * @property {boolean} formerTruncated
 * @property {string} code "" unless there is exactly one key holder
 * @property {boolean} postQuantum all members have received the key by the hybrid KEM
 */

/** @type {Status} */
export const NO_KEY = {
  sending: false, members: [], holders: [], holding: false, former: [], formerTruncated: false, code: "",
  postQuantum: false,
};

/** 30 digits are 99 bits. An attacker needs a second preimage, because the honest key holder's key is random. */
const CODE_DIGITS = 30;

/**
 * @param {Uint8Array} context
 * @param {Member} holder
 */
async function codeOf(context, { signer, identity, name }) {
  const digest = await crypto.subtle.digest("SHA-256", vector("maille 1 code", context, signer, identity, name));
  const value = new Uint8Array(digest).reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);
  return String(value % 10n ** BigInt(CODE_DIGITS)).padStart(CODE_DIGITS, "0");
}

/**
 * @param {Member[]} members
 * @returns {Keyed[]} without repetitions
 */
function describe(members) {
  const all = [...new Set(members)].map(({ signer, identity, name }) => ({ key: hex(signer), identity, name }));
  return [...new Map(all.map((keyed) => [JSON.stringify(keyed), keyed])).values()];
}

/**
 * @param {Uint8Array} context
 * @param {import("./keyring.js").Epoch[]} epochs the active ones
 * @param {boolean} sending
 * @param {ReadonlyMap<string, Member>} history by signature key
 * @returns {Promise<Status>}
 */
export async function statusOf(context, epochs, sending, history) {
  const lists = epochs.toReversed().map(({ members }) => members), listed = lists.flat(), [holder] = listed;
  const members = describe(listed), current = new Set(members.map(({ key }) => key));
  // The page can encrypt with any of these epochs, so the code must hold for all.
  const undisputed = holder && lists.every(([first]) => equal(first.signer, holder.signer));
  return {
    sending, members, holders: describe(lists.map(([first]) => first)), holding: epochs.at(-1)?.position === 0,
    former: [...history].flatMap(([key, { identity, name }]) => (current.has(key) ? [] : [{ key, identity, name }])),
    formerTruncated: history.size >= HISTORY_LIMIT, code: undisputed ? await codeOf(context, holder) : "",
    postQuantum: listed.length > 0 && listed.every(({ kem }) => kem === HYBRID),
  };
}
