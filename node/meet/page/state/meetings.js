// @ts-check
// Lists and creates the user's meetings.
import { request } from "../client/api.js";

/** @import { Meeting, Session } from "../client/api.js" */
/** @import { Context } from "./context.js" */

const MEETINGS = "/m/api/meetings";

/**
 * @param {Session} session
 * @returns {Promise<Meeting[]>}
 */
export const listMeetings = async ({ user, may_create: mayCreate }) =>
  (user || mayCreate ? (await request("GET", MEETINGS)).meetings : []);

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
  const { path } = await request("POST", MEETINGS, { ...fields, webinar: "webinar" in fields });
  await navigate(`${path}#settings`);
}
