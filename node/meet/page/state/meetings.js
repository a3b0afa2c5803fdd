// @ts-check
// Lists and creates the user's meetings.
import { ApiError, request } from "../client/api.js";
import { meetingIn } from "../client/links.js";

/** @import { Meeting, Session } from "../client/api.js" */
/** @import { Context } from "./context.js" */

const MEETINGS = "/m/api/meetings";

/**
 * @param {Session} session
 * @returns {Promise<Meeting[]>}
 */
export async function listMeetings({ user, may_create: mayCreate }) {
  const /** @type {Meeting[]} */ meetings = user || mayCreate ? (await request("GET", MEETINGS)).meetings : [];
  if (meetings.some(({ path }) => !meetingIn(path))) throw new ApiError("link_replaced");
  return meetings;
}

/**
 * Creates a meeting that needs no decisions, and enters it.
 * @param {Context} context
 */
export async function meetNow({ session, enter }) {
  const access = session.provider ? "colleagues" : "waiting_room";
  await enter((await request("POST", MEETINGS, { title: "", access })).path);
}

/**
 * Creates a meeting, and opens its settings.
 * @param {Context} context
 * @param {Record<string, unknown>} fields of the form, which omits a switch that is off
 */
export async function createMeeting({ navigate }, fields) {
  const encrypted = "encrypted" in fields;
  const { path } = await request("POST", MEETINGS, { ...fields, webinar: "webinar" in fields, encrypted });
  await navigate(`${path}#settings`);
}
