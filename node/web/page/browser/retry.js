// @ts-check
// Retries the download of a bundle. During a rolling upgrade, a load balancer can send the request to a node that
// is stopping, or that cannot get the bundle from a peer.

/** If one node in ten has the bundle and the load balancer picks at random, 0.2% of downloads fail. */
const ATTEMPT_LIMIT = 60;
/** The first attempts follow each other immediately, because each can reach another node. */
const IMMEDIATE_ATTEMPTS = 10;
/** In ms. The attempts span about 10 s, in which a load balancer can notice a failed node. */
const RETRY_INTERVAL = 200;
/** In ms. No attempt starts later than this after the first. */
const RETRY_TIMEOUT = 30_000;

/**
 * @template T
 * @param {string} url without a query
 * @param {(url: string) => Promise<T>} attempt
 * @returns {Promise<T>} the first success, or the last failure
 */
export async function retry(url, attempt) {
  const deadline = Date.now() + RETRY_TIMEOUT;
  for (let count = 1; ; count++) {
    try {
      // Each attempt has its own URL, because a browser remembers that a module has failed, and a CDN may cache a 404.
      return await attempt(count === 1 ? url : `${url}?attempt=${count}`);
    } catch (err) {
      if (count === ATTEMPT_LIMIT || Date.now() >= deadline) throw err;
    }
    if (count >= IMMEDIATE_ATTEMPTS) await new Promise((resolve) => { setTimeout(resolve, RETRY_INTERVAL); });
  }
}
