// @ts-check
// Why a user is not in a meeting, and what they can do next.
import { Reason } from "../../../web/page/client/extension.js";
import { failure, t } from "../../../web/page/i18n.js";
import { codeOf } from "../client/api.js";

/** @typedef {{reason: string, advice: string}} Outcome the reason is a key of NEXT_STEPS */

/**
 * The icon and the next step of each outcome: the label of a button that tries again, or signing in.
 * @type {Record<string, {symbol: string, again?: string, signIn?: boolean}>}
 */
export const NEXT_STEPS = {
  left: { symbol: "done", again: "rejoin" },
  ended: { symbol: "done", again: "rejoin" },
  disconnected: { symbol: "network", again: "rejoin" },
  removed: { symbol: "shield", again: "retry" },
  refused: { symbol: "shield" },
  locked: { symbol: "padlock", again: "retry" },
  cannot_encrypt: { symbol: "padlock" },
  needs_https: { symbol: "padlock" },
  not_found: { symbol: "info" },
  bad_host_key: { symbol: "info" },
  sign_in_required: { symbol: "padlock", signIn: true },
  signed_out: { symbol: "padlock", signIn: true },
  host_only: { symbol: "padlock", signIn: true },
  failed: { symbol: "info", again: "retry" },
};

/**
 * @param {string} reason
 * @param {boolean} signedIn the user can have signed in again in another tab
 * @returns {{again?: string, signIn?: boolean}}
 */
export const nextStepOf = (reason, signedIn) =>
  (reason === "signed_out" && signedIn ? { again: "rejoin" } : NEXT_STEPS[reason]);

/**
 * Reports whether an error has a screen of its own.
 * @param {unknown} err
 */
export const isRefusal = (err) => Object.hasOwn(NEXT_STEPS, codeOf(err));

/**
 * @param {unknown} err
 * @returns {Outcome}
 */
export const outcomeOfError = (err) => ({ reason: isRefusal(err) ? codeOf(err) : "failed", advice: failure(err) });

/**
 * @param {{kind: string, text?: string} | null} why null if the user left
 * @returns {Outcome}
 */
export function outcomeOfCall(why) {
  if (!why) return { reason: "left", advice: t("mayClose") };
  const code = why.kind === "left" ? Number(why.text) : 0;
  if (code === Reason.PARTICIPANT_REMOVED) return { reason: "removed", advice: t("error_removed") };
  if (code === Reason.ROOM_DELETED || code === Reason.ROOM_CLOSED) return { reason: "ended", advice: t("error_ended") };
  return { reason: why.text && Object.hasOwn(NEXT_STEPS, why.text) ? why.text : "disconnected", advice: failure(why) };
}
