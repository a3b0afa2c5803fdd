// Measures the round trip to each region, as the median of several small requests.

const TRIES = 5;
const PROBE_LIMIT = 2; // nodes that must be silent before their region counts as unreachable
const MOST = 256; // links read from one answer
const TIMEOUT = 4000; // ms; a node that takes longer is not the nearest

// Chromium lets an HTTPS page connect to a private address without TLS, which would expose the access token.
const permitted = ({ url }) => location.protocol !== "https:" || url.startsWith("https:");

export async function list() {
  try {
    const response = await fetch("/regions.json", { cache: "no-store" });
    return response.ok ? (await response.json()).filter(permitted) : [];
  } catch {
    return [];
  }
}

// links returns the round trips from a node to the others in ms, by node.
export async function links(url) {
  try {
    const response = await fetch(new URL("/links.json", url), { cache: "no-store", credentials: "omit", signal: AbortSignal.timeout(TIMEOUT) });
    return new Map((response.ok ? await response.json() : []).slice(0, MOST).map(({ node, rtt }) => [String(node), Number(rtt)]));
  } catch {
    return new Map();
  }
}

export function median(values) {
  const sorted = [...values].sort((a, b) => a - b), mid = sorted.length >> 1;
  return sorted.length % 2 ? sorted[mid] : (sorted[mid - 1] + sorted[mid]) / 2;
}

// measure returns the round trip to a node in ms, or NaN when it does not answer. The
// first request opens the connection and does not count.
async function measure(url) {
  const times = [];
  try {
    for (let i = 0; i <= TRIES; i++) {
      const began = performance.now();
      await fetch(new URL("/", url), {
        method: "HEAD", cache: "no-store", mode: "no-cors", credentials: "omit", signal: AbortSignal.timeout(TIMEOUT),
      });
      if (i > 0) times.push(performance.now() - began);
    }
  } catch {
    if (!times.length) return NaN;
  }
  return median(times);
}

/**
 * Groups nodes by region. Each region starts with a random node, which spreads the probes and the signalling connections.
 * @param {{region: string, url: string}[]} nodes
 * @returns {{region: string, url: string, rtt: number, nodes: object[]}[]}
 */
export function byRegion(nodes) {
  return [...new Set(nodes.map((n) => n.region))].map((region) => {
    const own = nodes.filter((n) => n.region === region);
    own.push(...own.splice(0, Math.floor(Math.random() * own.length)));
    own.forEach((node, rank) => Object.assign(node, { rank, rtt: NaN }));
    return { region, url: own[0].url, rtt: NaN, nodes: own };
  });
}

/**
 * Measures the RTT to a region's first node that answers, and assumes the same RTT for the remaining nodes.
 * @param {{url: string, rtt: number, nodes: object[]}} region from byRegion
 * @returns {Promise<void>}
 */
export async function probe(region) {
  for (const [i, { url }] of region.nodes.slice(0, PROBE_LIMIT).entries()) {
    const rtt = await measure(url);
    if (Number.isNaN(rtt)) continue;
    Object.assign(region, { url, rtt });
    region.nodes.slice(i).forEach((node, rank) => Object.assign(node, { rank, rtt }));
    return;
  }
}

// order puts the chosen URL first, then the page's own node, then the others, nearest first. The regions take turns,
// because all nodes of one can fail together.
export function order(chosen, own, regions) {
  const rest = regions.filter((r) => !Number.isNaN(r.rtt)).sort((a, b) => a.rank - b.rank || a.rtt - b.rtt).map((r) => r.url);
  return [...new Set([chosen || own, own, ...rest].map((u) => new URL(u).origin))];
}
