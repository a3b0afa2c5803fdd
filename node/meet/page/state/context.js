// @ts-check
// What main.js gives to each screen, and the paths of the screens.

/** @import { Meeting, MeetingClient, Session } from "../client/api.js" */

export const HOME = "/m/", GUIDE = "/m/guide", ACCESSIBILITY = "/m/accessibility";

/**
 * @typedef {object} Context
 * @property {Session} session
 * @property {import("../../../web/page/state/feedback.js").Feedback} feedback shown below the page's header
 * @property {AbortSignal} signal aborts when the user goes to another screen
 * @property {(url: string) => Promise<void>} navigate
 * @property {(path: string) => Promise<void>} enter goes to a meeting, and joins it without a further click
 * @property {(url: string) => void} replaceURL changes the address of the current screen
 */

/** @typedef {Context & {client: MeetingClient, meeting: Meeting}} MeetingContext */
