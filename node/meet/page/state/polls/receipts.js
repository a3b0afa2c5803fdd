// @ts-check
// The receipts of secret ballots. The page derives them itself, because a server that chose them could give two voters
// with the same choice one receipt, and change the other ballot.

/** @typedef {{code: string, choice: number}} Receipt */

/** RFC 4648. */
const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
/** In characters, as in node/meet/polls/ballot.go. */
const RECEIPT_SIZE = 12;

/**
 * @param {string} nonce of the ballot
 * @returns {Promise<string | undefined>} undefined on a page without HTTPS, which has no WebCrypto
 */
export async function receiptOf(nonce) {
  if (!crypto.subtle) return undefined;
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(`receipt ${nonce}`));
  const bits = new DataView(digest).getBigUint64(0);
  return Array.from({ length: RECEIPT_SIZE }, (_, i) => BASE32[Number((bits >> BigInt(59 - 5 * i)) & 31n)]).join("");
}

/**
 * Reports whether a result has the user's ballots unchanged, and whether its totals are those of its receipts.
 * @param {import("./results.js").Poll} vote with its lists
 * @param {Receipt[]} own
 */
export function isCounted({ receipts = [], counts = [] }, own) {
  const withChoice = (/** @type {number} */ i) => receipts.filter(({ choice = 0 }) => choice === i);
  return own.every(({ code, choice }) => withChoice(choice).some((published) => published.code === code))
    && counts.every((count, i) => count === withChoice(i).length);
}
