// @ts-check
// Requests to the node that serves the console.

/** @import { Coverage, Session } from "./types.js" */

/** The largest page that a node returns. */
const PAGE_SIZE = 500;

/** The node has responded with an error. */
export class NodeError extends Error {
  /**
   * @param {string} message
   * @param {number} status of HTTP
   */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** @param {string} token the admin token, which this tab then sends with each request */
export const rememberToken = (token) => sessionStorage.setItem("token", token);

/**
 * @param {string} path under /console/
 * @param {RequestInit} [options]
 * @returns {Promise<any>} the decoded response
 */
async function send(path, options = {}) {
  const token = sessionStorage.getItem("token"), headers = new Headers(options.headers);
  if (token) headers.set("Authorization", `Bearer ${token}`);
  const response = await fetch(`/console/${path}`, { ...options, headers }), body = await response.json();
  if (!response.ok) throw new NodeError(body.error, response.status);
  return body;
}

/**
 * @param {string} route
 * @param {Record<string, string>} params
 */
export const get = (route, params) => send(`${route}?${new URLSearchParams(params)}`);

/**
 * @param {string} node
 * @param {boolean} undrain
 */
export const drain = (node, undrain) =>
  send("drain", { method: "POST", headers: { "Maille-Console": "1" }, body: JSON.stringify({ node, undrain }) });

/**
 * Queries sessions, users or usage.
 * @param {"sessions" | "session" | "networks" | "search" | "user" | "usage"} route
 * @param {object} request a message of proto/sessions/query.proto or proto/admin/users.proto
 */
export const query = (route, request) => get(route, { q: JSON.stringify(request) });

/**
 * Requests pages of sessions until there are `limit` sessions or no more. A page can be short without being the last.
 * @param {{page_token?: string, [field: string]: unknown}} request a ListRequest
 * @param {number} limit
 */
export async function listSessions(request, limit) {
  const sessions = /** @type {Session[]} */ ([]), coverage = /** @type {Coverage} */ ({});
  let next = request.page_token;
  do {
    const size = Math.min(limit - sessions.length, PAGE_SIZE);
    const page = await query("sessions", { ...request, page_token: next, limit: size });
    sessions.push(...page.sessions ?? []);
    for (const [gap, names] of Object.entries(page.coverage ?? {})) {
      coverage[gap] = [...new Set([...coverage[gap] ?? [], ...names])];
    }
    next = page.next_page_token;
  } while (next && sessions.length < limit);
  return { sessions, coverage, next };
}
