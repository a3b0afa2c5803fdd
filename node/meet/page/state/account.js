// @ts-check
// The visitor's session with the service, and the ways to change who they are.
import { t } from "../../../web/page/i18n.js";
import { Store } from "../../../web/page/state/store.js";
import { request } from "../client/api.js";
import { HOME } from "./context.js";

/** @import { Session } from "../client/api.js" */
/** @import { MeetingContext } from "./context.js" */

/** @typedef {{session?: Session}} State */

/** @extends {Store<State>} */
export class Account extends Store {
  constructor() { super({}); }

  /** @returns {Promise<Session>} */
  async load() {
    const session = this.state.session ?? await request("GET", "/m/api/session");
    this.set({ session });
    return session;
  }

  async signOut() {
    location.assign((await request("POST", "/auth/signout")).redirect);
  }
}

/** Signing in returns to the current page. */
export const signInURL = () => `/auth/signin?${new URLSearchParams({ next: location.pathname, host: location.host })}`;

/**
 * Removes the cookie of a host link, for a host who leaves a shared computer.
 * @param {Pick<MeetingContext, "feedback" | "meeting" | "navigate">} context
 */
export async function forgetHostLink({ feedback, meeting, navigate }) {
  await request("POST", `/m/api/meetings/${meeting.id}/forget`);
  await navigate(HOME);
  feedback.confirm(t("hostForgotten"));
}
