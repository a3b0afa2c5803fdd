// @ts-check
// The requests with which a visitor enters a meeting, and learns why they are out of it.
import { KeyVersion, Reason } from "../../../web/page/client/extension.js";
import { POLL_TIMEOUT, codeOf, isTransient } from "./api.js";

/** @import { Renewal } from "../../../web/page/extension.js" */
/** @import { Failure } from "../../../web/page/state/extension.js" */
/** @import { Meeting, MeetingClient } from "./api.js" */

/**
 * @typedef {{client: MeetingClient, meeting: Meeting}} Visit
 * @typedef {{name: string, tab: string, language: string}} Visitor
 * @typedef {{token?: string, reason: string, no_host?: boolean, held?: boolean}} Answer of the route /join
 */

/** In ms for each node. Unlike a poll, the request after a click may have to create the room. */
export const JOIN_TIMEOUT = 6000;

/** @param {Meeting} meeting */
const linkOf = ({ path }) => path.split("/").pop();

/**
 * @param {Visit} visit
 * @param {Visitor & {waiting?: boolean, returning?: boolean}} fields
 * @param {number} timeout
 * @returns {Promise<Answer>}
 */
export function postJoin({ client, meeting }, fields, timeout) {
  const encryption = client.encrypted && { encrypted: true, key_version: KeyVersion.CURRENT };
  return client.request("POST", "/join", { body: { ...fields, link: linkOf(meeting), ...encryption }, timeout });
}

/**
 * Removes the user's entry from the waiting room. If the request is lost, the entry expires.
 * @param {Visit} visit
 */
export const withdraw = ({ client }) => client.request("POST", "/leave", { body: {}, keepalive: true }).catch(() => {});

/**
 * Asks for a new token after an outage. Unlike a click on Join, this never reopens a meeting that a host has ended.
 * @param {Visit} visit
 * @param {Visitor} visitor
 * @returns {Promise<Renewal>}
 */
export async function reenter(visit, visitor) {
  try {
    const { token } = await postJoin(visit, { ...visitor, returning: true }, POLL_TIMEOUT);
    return token ? { token } : { waiting: true };
  } catch (err) {
    if (isTransient(err)) throw err;
    return { refusal: { kind: `error_${codeOf(err)}`, text: codeOf(err) } };
  }
}

/**
 * The node also reports a removal when the user is sent to the waiting room, or has been signed out.
 * @param {Visit} visit
 * @param {Failure | null} why the call has ended
 * @returns {Promise<Failure | null | "held">}
 */
export async function explainEnd({ client, meeting }, why) {
  if (why?.kind !== "left" || Number(why.text) !== Reason.PARTICIPANT_REMOVED) return why;
  const options = { body: { link: linkOf(meeting) }, timeout: POLL_TIMEOUT };
  const opened = await client.request("POST", "/open", options).catch(() => null);
  if (opened?.held) return "held";
  const signedOut = opened && meeting.user && opened.user !== meeting.user;
  return signedOut ? { kind: "error_signed_out", text: "signed_out" } : why;
}
