// @ts-check
// The requests for the chat history, which any node answers.
import { sleep } from "./sleep.js";

/**
 * @typedef {{id: string, identity: string, sent_ms: number}
 *   & Partial<Record<"name" | "role" | "text" | "file", string>>} Copy
 * @typedef {{messages: Copy[], deleted?: {id: string, from: string}[]}} History
 * @typedef {{bases: string[], token: string}} Access
 */

/** In ms. */
const REQUEST_TIMEOUT = 4000, RETRY_INTERVAL = 1000;
/** These attempts outlast a failover. */
const ATTEMPT_LIMIT = 12;
/** In characters, which fit a request at three bytes each. */
const TEXT_LIMIT = 5000;
/** Other clients can send any ID. */
const STORABLE_ID = /^[\w-]{1,40}$/;

/**
 * @param {Access} session
 * @param {AbortSignal} signal
 * @returns {Promise<History | null>} null if no node has answered, or the user may not read it
 */
export async function loadHistory(session, signal) {
  const response = await request(session, () => ({}), signal);
  return response?.ok ? response.json().catch(() => null) : null;
}

/**
 * Uploads the user's message, for a node that does not record the chat, like those up to v1.2.0.
 * @param {Access} session
 * @param {{id: string, text: string, previous: string, sentAt: number}} message previous is the ID of the one before
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>} whether a node has stored it
 */
export async function uploadCopy(session, { id, text, previous, sentAt }, signal) {
  const copy = {
    id, follows: STORABLE_ID.test(previous) ? previous : undefined,
    text: text.length > TEXT_LIMIT ? `${text.slice(0, TEXT_LIMIT)}…` : text,
  };
  const response = await request(session, () => ({
    method: "POST", keepalive: true, body: JSON.stringify({ ...copy, age_ms: Math.max(0, Date.now() - sentAt) }),
  }), signal);
  return Boolean(response?.ok);
}

/**
 * Starts with the session's node, and tries the others while one is unreachable, busy or of an earlier release.
 * @param {Access} session
 * @param {() => RequestInit} options
 * @param {AbortSignal} signal ends the retries
 */
async function request(session, options, signal) {
  for (let attempt = 0; attempt < ATTEMPT_LIMIT && (attempt === 0 || !signal.aborted); attempt++) {
    const response = await fetch(new URL("/rtc/chat", session.bases[attempt % session.bases.length]), {
      ...options(), headers: { Authorization: `Bearer ${session.token}` }, signal: AbortSignal.timeout(REQUEST_TIMEOUT),
    }).catch(() => undefined);
    if (response?.ok || [400, 401, 403].includes(response?.status ?? 0)) return response;
    await sleep(RETRY_INTERVAL);
  }
  return undefined;
}
