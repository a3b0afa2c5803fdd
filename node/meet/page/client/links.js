// @ts-check
// Repairs links that mail clients and people have changed.

/**
 * Removes capitals, and whatever follows a key, such as a full stop or a bracket. IDs and keys have fixed lengths.
 * @param {{pathname: string, hash: string}} url
 * @returns {string} the path and the fragment
 */
export function repair({ pathname, hash }) {
  const path = pathname.toLowerCase(), host = `${path}${hash.toLowerCase()}`.match(/(?:#|%23)host(?:=|%3d)([a-z2-7]{26})/)?.[1];
  return (path.match(/^\/m\/(shared\/)?\w{14}\/[a-z2-7]{26}/)?.[0] ?? path) + (host ? `#host=${host}` : hash);
}
