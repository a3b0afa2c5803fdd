// @ts-check
// The way into one meeting: what a visitor is told beforehand, the request to join, and the wait for admission.
import { KeyVersion, Reason } from "../../../web/page/client/extension.js";
import { sleep } from "../../../web/page/client/sleep.js";
import { language, t } from "../../../web/page/i18n.js";
import { privacyNotices } from "../../../web/page/state/extension.js";
import { Store } from "../../../web/page/state/store.js";
import { POLL_INTERVAL, POLL_TIMEOUT, codeOf, isTransient } from "../client/api.js";

/** @import { Failure } from "../../../web/page/state/extension.js" */

/**
 * @typedef {object} State
 * @property {string} notice says that the meeting is recorded, transcribed or has an attendance list
 * @property {string} waitingFor why the server makes the user wait, or ""
 *
 * @typedef {{name: string, tab: string}} Visitor
 * @typedef {{token?: string, reason: string, no_host?: boolean, held?: boolean}} Answer of the route /join
 */

/** The reasons for which the user has an entry in the hosts' list. */
const LISTED = ["held", "approval", "no_host"];

/** @param {Answer} answer */
function waitingReason({ reason, no_host: noHost, held }) {
  if (held) return "held";
  return reason === "approval" && noHost ? "no_host" : reason;
}

/**
 * @param {Record<"recording" | "streaming" | "subtitles" | "transcript" | "minutes" | "attendance", boolean>} notices
 *   the response of the route /notices
 */
function describeNotices(notices) {
  const { recording, transcribing } = privacyNotices({ recording: notices.recording, streamed: notices.streaming },
    { ...notices, state: notices.subtitles ? "running" : "stopped" });
  return [recording, transcribing, notices.attendance && t("attendanceNotice")].filter(Boolean).join(" ");
}

/** @extends {Store<State>} */
export class Entrance extends Store {
  /** @type {AbortController | undefined} */
  #waiting;
  /** The name that the user has taken during their call, or "". */
  #newName = "";

  /** @param {import("./context.js").MeetingContext} context */
  constructor(context) {
    super({ notice: context.meeting.attendance ? t("attendanceNotice") : "", waitingFor: "" });
    this.context = context;
  }

  get #link() { return this.context.meeting.path.split("/").pop(); }

  /** @param {Visitor} visitor */
  #request(visitor) {
    const encryption = this.context.client.encrypted && { encrypted: true, key_version: KeyVersion.CURRENT };
    return { ...visitor, link: this.#link, language, ...encryption };
  }

  /**
   * Keeps the notice current until the user leaves the meeting's page.
   * @param {() => boolean} inCall the call shows its own notices
   */
  async followNotices(inCall) {
    const { client, signal } = this.context;
    for (; !signal.aborted; await sleep(POLL_INTERVAL, signal)) {
      if (inCall()) continue;
      const notices = await client.request("GET", "/notices", { timeout: POLL_TIMEOUT }).catch(() => null);
      if (notices) this.set({ notice: describeNotices(notices) });
    }
  }

  /**
   * Asks for an access token, and waits for it if necessary. It throws if the user is refused.
   * @param {Visitor} visitor
   * @returns {Promise<{token?: string, waited: boolean}>} without a token if the user gave up
   */
  async enter(visitor) {
    this.#newName = "";
    const body = this.#request(visitor);
    /** @type {Answer} */
    const answer = await this.context.client.post("/join", body);
    return { token: answer.token ?? await this.#wait(body, waitingReason(answer)), waited: !answer.token };
  }

  /**
   * Repeats the join request until it is granted.
   * @param {object} body
   * @param {string} reason
   * @returns {Promise<string | undefined>}
   */
  async #wait(body, reason) {
    const { client, signal } = this.context, waiting = this.#waiting = new AbortController();
    signal.addEventListener("abort", () => waiting.abort(), { signal: waiting.signal });
    try {
      while (!signal.aborted) {
        this.set({ waitingFor: reason });
        if (LISTED.includes(reason)) body = { ...body, waiting: true };
        await sleep(POLL_INTERVAL, waiting.signal);
        if (waiting.signal.aborted) break;
        /** @type {Answer} */
        const answer = await client.request("POST", "/join", { body, timeout: POLL_TIMEOUT }).catch((err) => {
          if (!isTransient(err)) throw err;
          return { reason: "offline" };
        });
        if (answer.token) return waiting.signal.aborted ? undefined : answer.token;
        reason = waitingReason(answer);
      }
      this.withdraw();
      return undefined;
    } finally {
      waiting.abort();
      this.#waiting = undefined;
      this.set({ waitingFor: "" });
    }
  }

  stopWaiting() { this.#waiting?.abort(); }

  /** Removes the user's entry from the waiting room, if they wait. If the request is lost, the entry expires. */
  withdraw() {
    if (this.#waiting) this.context.client.request("POST", "/leave", { body: {}, keepalive: true }).catch(() => {});
  }

  /** @param {string} name replaces the one from the lobby whenever this call asks for a new token */
  rename(name) { this.#newName = name; }

  /**
   * Asks for a new token after an outage. Unlike a click on Join, this never reopens a meeting that a host has ended.
   * @param {Visitor} visitor
   * @returns {Promise<import("../../../web/page/extension.js").Renewal>}
   */
  async reenter(visitor) {
    const body = { ...this.#request(visitor), name: this.#newName || visitor.name, returning: true };
    try {
      const { token } = await this.context.client.request("POST", "/join", { body, timeout: POLL_TIMEOUT });
      return token ? { token } : { waiting: true };
    } catch (err) {
      if (isTransient(err)) throw err;
      return { refusal: { kind: `error_${codeOf(err)}`, text: codeOf(err) } };
    }
  }

  /**
   * The node also reports a removal when the user is sent to the waiting room, or has been signed out.
   * @param {Failure | null} why the call has ended
   * @returns {Promise<Failure | null | "held">}
   */
  async explainEnd(why) {
    if (why?.kind !== "left" || Number(why.text) !== Reason.PARTICIPANT_REMOVED) return why;
    const { client, meeting } = this.context, options = { body: { link: this.#link }, timeout: POLL_TIMEOUT };
    const opened = await client.request("POST", "/open", options).catch(() => null);
    if (opened?.held) return "held";
    const signedOut = opened && meeting.user && opened.user !== meeting.user;
    return signedOut ? { kind: "error_signed_out", text: "signed_out" } : why;
  }
}
