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

/**
 * Starts with the session's node, and tries the others while one is unreachable or busy.
 * @param {Access} session
 * @param {AbortSignal} signal ends the retries
 * @returns {Promise<History | null>} null if no node has answered, or the user may not read it
 */
export async function loadHistory(session, signal) {
  for (let attempt = 0; attempt < ATTEMPT_LIMIT && (attempt === 0 || !signal.aborted); attempt++) {
    const response = await fetch(new URL("/rtc/chat", session.bases[attempt % session.bases.length]), {
      headers: { Authorization: `Bearer ${session.token}` }, signal: AbortSignal.timeout(REQUEST_TIMEOUT),
    }).catch(() => undefined);
    if (response?.ok) return response.json().catch(() => null);
    if ([400, 401, 403].includes(response?.status ?? 0)) break;
    await sleep(RETRY_INTERVAL);
  }
  return null;
}

/**
 * Deletes one of the user's messages to everyone, outside the meeting service. It tries each node once.
 * @param {Access} session
 * @param {string} id
 */
export async function deleteOwnMessage({ bases, token }, id) {
  for (const base of bases) {
    const response = await fetch(new URL(`/rtc/chat?${new URLSearchParams({ id })}`, base), {
      method: "DELETE", headers: { Authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(REQUEST_TIMEOUT),
    }).catch(() => undefined);
    if (response?.ok) return;
  }
  throw Object.assign(new Error("no node has deleted the message"), { kind: "deleteFailed" });
}
