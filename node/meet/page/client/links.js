// @ts-check
// Reads the links of meetings, and repairs those that mail clients and people have changed.

/**
 * Reports whether a meeting is end-to-end encrypted. Only its link says so, never the server.
 * @param {string} id
 */
export const isEncrypted = (id) => id.endsWith("-e2ee");

/**
 * @param {unknown} path
 * @returns {string} the ID of its meeting, or ""
 */
export const meetingIn = (path) => (typeof path === "string" && path.match(/^\/m\/([\w-]+)\/\w+$/)?.[1]) || "";

/**
 * Returns the path and the fragment that name a screen. It omits any other fragment, which may hold a key.
 * @param {{pathname: string, hash: string}} url
 */
export const screenPath = ({ pathname, hash }) => pathname + (/^#[a-z-]+$/.test(hash) ? hash : "");

/**
 * Reports whether a response has a link to anything but a meeting. The page follows and shares those links, so a node
 * could otherwise lead users to a meeting that it can read.
 * @param {any} response a meeting, or something that contains one
 * @param {string} id
 */
export const leadsElsewhere = (response, id) => [response, response?.meeting]
  .flatMap((meeting) => [meeting?.path, meeting?.host_path?.replace(/#host=\w+$/, "")])
  .some((path) => path !== undefined && meetingIn(path) !== id);

/**
 * Removes capitals, and whatever follows a key, such as a full stop or a bracket. IDs and keys have fixed lengths.
 * @param {{pathname: string, hash: string}} url
 * @returns {string} the path and the fragment
 */
export function repair({ pathname, hash }) {
  const path = pathname.toLowerCase(), host = `${path}${hash.toLowerCase()}`.match(/(?:#|%23)host(?:=|%3d)([a-z2-7]{26})/)?.[1];
  const link = path.match(/^\/m\/(shared\/)?\w{14}(-e2ee)?\/[a-z2-7]{26}/)?.[0];
  return (link ?? path) + (host ? `#host=${host}` : hash);
}
