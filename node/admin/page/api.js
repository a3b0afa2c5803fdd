// Requests to the node that serves the console.

/**
 * Calls a route under /console/ with this tab's admin token. If the node responds with an error, the thrown Error has
 * `answered` set, and the HTTP status in `status`.
 * @param {string} path
 * @param {RequestInit} [options]
 * @returns {Promise<object>}
 */
export async function ask(path, options = {}) {
  const token = sessionStorage.getItem("token");
  const res = await fetch(`/console/${path}`, { ...options, headers: { ...options.headers, ...token && { Authorization: `Bearer ${token}` } } });
  const body = await res.json();
  if (!res.ok) throw Object.assign(new Error(body.error), { answered: true, status: res.status });
  return body;
}

/**
 * Queries sessions, users or usage.
 * @param {"sessions" | "session" | "networks" | "search" | "user" | "usage"} route
 * @param {object} request a message of proto/sessions/query.proto or proto/admin/users.proto
 * @returns {Promise<object>}
 */
export const query = (route, request) => ask(`${route}?${new URLSearchParams({ q: JSON.stringify(request) })}`);

/** The largest page that a node returns. */
const PAGE_SIZE = 500;

/**
 * Requests pages of sessions until there are `limit` sessions or no more. A page can be short without being the last.
 * @param {object} request a ListRequest
 * @param {number} limit
 * @returns {Promise<{sessions: object[], coverage: Record<string, string[]>, next: string | undefined}>}
 */
export async function listSessions(request, limit) {
  const sessions = [], coverage = {};
  let next = request.page_token;
  do {
    const page = await query("sessions", { ...request, page_token: next, limit: Math.min(limit - sessions.length, PAGE_SIZE) });
    sessions.push(...page.sessions ?? []);
    for (const [gap, names] of Object.entries(page.coverage ?? {})) coverage[gap] = [...new Set([...coverage[gap] ?? [], ...names])];
    next = page.next_page_token;
  } while (next && sessions.length < limit);
  return { sessions, coverage, next };
}
