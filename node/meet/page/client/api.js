// @ts-check
// The client of the meeting service's HTTP API, with failover between nodes.
import { sleep } from "../../../web/page/client/sleep.js";
import { isEncrypted, leadsElsewhere } from "./links.js";

/**
 * @typedef {object} Session
 * @property {{name: string} | null} provider
 * @property {{name: string, email: string} | null} user
 * @property {boolean} may_create
 * @property {boolean} subtitles whether a speech server is configured
 * @property {{languages?: string[], room_microphones?: boolean}} [speech] what that server can do, if it is known
 * @property {boolean} minutes whether a language model is configured
 * @property {boolean} [unverified] the rules need an address that the provider has not verified
 * @property {Brand} [brand]
 * @property {AccessibilityStatement} [accessibility]
 * @property {number} [chat_file_bytes] the largest file in the chat, if the operator allows any
 */

/**
 * The settings under meetings.accessibility.
 * @typedef {object} AccessibilityStatement
 * @property {"none" | "partial" | "full"} status
 * @property {string} [organisation]
 * @property {string} [contact_url]
 * @property {string} [date]
 * @property {string} [audit]
 * @property {string[]} [barriers]
 * @property {string} [plan_url]
 */

/**
 * @typedef {object} Meeting
 * @property {string} id
 * @property {string} title may be empty
 * @property {"link" | "colleagues" | "signed_in" | "waiting_room"} access
 * @property {string} path of the invitation link
 * @property {string} [host_path] of the host link, only in the response that issues it
 * @property {string} created
 * @property {string} expires
 * @property {{number: string, pin: string} | null} dial_in
 * @property {"host" | "cohost" | "user" | "guest"} role
 * @property {Schedule} [schedule]
 * @property {Occurrence | null} [next] the one that is running or starts next; a v1.4.0 node omits it
 * @property {Record<string, Exception>} [exceptions] by date, for hosts
 * @property {boolean} [webinar]
 * @property {boolean} [screen_share]
 * @property {boolean} [chat_history]
 * @property {boolean} [private_chat]
 * @property {string} [chat]
 * @property {boolean} [listens] the user would be in a webinar's audience
 * @property {boolean} [attendance]
 * @property {boolean} [colleague] like user and owns, this describes the caller
 * @property {boolean} [admitted] the caller would enter without a wait
 * @property {boolean} [held] a host has sent the caller to the waiting room
 * @property {string} [user]
 * @property {boolean} [owns]
 * @property {Host[]} [hosts] the owner first
 * @property {boolean} [host_link] the caller hosts by that link
 */

/**
 * @typedef {{name?: string, logo?: string, light?: string, dark?: string, links?: [string, string][],
 *   backgrounds?: {url: string, name: string}[]}} Brand
 */

/**
 * @typedef {object} Schedule
 * @property {string} start local to the zone
 * @property {string} zone
 * @property {number} minutes
 * @property {string} [repeat]
 * @property {string} [until]
 */

/** @typedef {{cancelled?: boolean, start?: string, minutes?: number}} Exception */

/**
 * @typedef {object} Occurrence
 * @property {string} date on which the series has it, even if it is moved
 * @property {string} start with the offset of the schedule's zone
 * @property {string} end
 * @property {boolean} [moved]
 * @property {boolean} [cancelled]
 */

/** @typedef {{id: string, name: string, email: string}} Host */

/**
 * @typedef {object} RequestOptions
 * @property {object} [body] is sent in JSON, unless it is a Uint8Array
 * @property {Record<string, string>} [headers]
 * @property {number} [timeout]
 * @property {boolean} [keepalive]
 */

/** In ms until the response headers. Starting a recording can take several seconds. */
const REQUEST_TIMEOUT = 15_000;
/** In ms. Polls give up sooner, so they find a working node before the user needs one. */
export const POLL_TIMEOUT = 4000;
/** In ms. */
export const POLL_INTERVAL = 2000;
/** Five attempts, 600 ms apart, outlast a Raft election. */
const ATTEMPT_LIMIT = 5, RETRY_INTERVAL = 600;

export class ApiError extends Error {
  /**
   * @param {string} code the server's error code, or "unreachable"
   * @param {string} [message] in English, for the console
   */
  constructor(code, message = code) {
    super(message);
    this.code = code;
    /** The key of the translation. */
    this.kind = `error_${code}`;
  }
}

/**
 * @param {unknown} err
 * @returns {string} the API's error code, or "" for other errors
 */
export const codeOf = (err) => (err instanceof ApiError ? err.code : "");

/** @param {unknown} err */
export const isTransient = (err) => ["unreachable", "unavailable", "rate_limited"].includes(codeOf(err));

/**
 * Makes one request.
 * @param {string} method
 * @param {string} url
 * @param {RequestOptions} options
 * @param {string} [pass]
 * @returns {Promise<Response>} a successful response; anything else throws an ApiError
 */
async function send(method, url, { body: content, headers: own, timeout = REQUEST_TIMEOUT, keepalive }, pass) {
  const headers = new Headers(own), raw = content instanceof Uint8Array;
  const body = raw ? /** @type {BodyInit} */ (content) : content && JSON.stringify(content);
  if (body) headers.set("Content-Type", raw ? "application/octet-stream" : "application/json");
  if (pass) headers.set("Authorization", `Bearer ${pass}`);
  const attempt = new AbortController();
  const timer = setTimeout(() => attempt.abort(), timeout);
  try {
    const response = await fetch(url, { method, headers, body, keepalive, signal: attempt.signal }).catch(unreachable);
    if (response.ok) return response;
    // A reverse proxy in front of a failed node does not respond with JSON.
    const { code = "unavailable", message } = await response.json().catch(() => ({}));
    throw new ApiError(code, message);
  } finally {
    clearTimeout(timer);
  }
}

/** @returns {never} */
function unreachable() { throw new ApiError("unreachable"); }

/** @param {Response} response */
const decode = (response) => (response.status === 204 ? null : response.json().catch(unreachable));

/**
 * Sends a request to the page's own origin, which is the only one that receives the cookies.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<any>} the decoded response
 */
export const request = async (method, path, body) => decode(await send(method, path, { body }));

/**
 * Orders the nodes for failover. Regions take turns, because all nodes of one can fail together.
 * @param {{region: string, url: string}[]} nodes
 * @returns {string[]} origins, starting with the page's own
 */
export function failoverOrder(nodes) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  const ranked = nodes.map(({ region, url }) => {
    const rank = counts.get(region) ?? 0;
    counts.set(region, rank + 1);
    return { rank, origin: new URL(url).origin };
  });
  return [...new Set([location.origin, ...ranked.sort((a, b) => a.rank - b.rank).map((node) => node.origin)])];
}

/** The routes of one meeting. Once the server has issued a pass, any node can serve them. */
export class MeetingClient {
  #pass = "";
  #origins;
  /** @type {(() => Promise<unknown>) | undefined} repeats the request that obtained the pass */
  #renew;

  /**
   * @param {string} id
   * @param {string[]} origins from failoverOrder
   */
  constructor(id, origins) {
    this.id = id;
    this.#origins = origins;
  }

  get encrypted() { return isEncrypted(this.id); }

  /** Whether requests currently go to another origin than the page's. */
  get failedOver() { return this.#origins[0] !== location.origin; }

  /**
   * @param {string} method
   * @param {string} route relative to the meeting's URL, such as "/state"
   * @param {RequestOptions} [options]
   * @returns {Promise<any>} the decoded response
   */
  async request(method, route, options) {
    const result = await decode(await this.fetch(method, `/m/api/meetings/${this.id}${route}`, options));
    if (this.encrypted && leadsElsewhere(result, this.id)) throw new ApiError("link_replaced");
    this.#pass = result?.pass ?? this.#pass;
    if (route === "/open" || route === "/join") this.#renew = () => this.request(method, route, options);
    return result;
  }

  /**
   * @param {string} route
   * @param {object} [body]
   */
  post(route, body = {}) { return this.request("POST", route, { body }); }

  /**
   * Sends a request, and retries it on other nodes while they are unreachable or unavailable.
   * @param {string} method
   * @param {string} path
   * @param {RequestOptions} [options]
   * @returns {Promise<Response>}
   */
  async fetch(method, path, options = {}) {
    for (let attempt = 1; ; attempt++) {
      const origin = this.#pass ? this.#origins[0] : location.origin;
      try {
        return await send(method, origin + path, options, this.#pass);
      } catch (err) {
        if (codeOf(err) === "bad_pass" && attempt < ATTEMPT_LIMIT) {
          this.#pass = ""; // the cookies outlive it
          await this.#renew?.();
          continue;
        }
        if (!["unreachable", "unavailable"].includes(codeOf(err))) throw err;
        if (this.#pass) this.#origins = [...this.#origins.filter((other) => other !== origin), origin];
        if (attempt >= ATTEMPT_LIMIT) throw err;
        if (attempt > 1) await sleep(RETRY_INTERVAL);
      }
    }
  }
}
