// TCP load balancers. httpproxy.mjs chooses a node for each request instead.
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const CHECK_INTERVAL_MS = 500;
const CHECK_TIMEOUT_MS = 1000;

/** @typedef {{hostname: string, port: string | number}} Target such as a URL */

/**
 * Forwards each connection to the node that choose returns, or refuses it if there is none.
 * @param {() => Target | undefined | Promise<Target | undefined>} choose
 * @param {object} [options]
 * @param {number} [options.port] by default a free one
 * @param {string} [options.address]
 * @param {Set<import("node:net").Socket>} [options.sockets] holds the open sockets of both sides
 * @returns {Promise<import("node:net").Server>}
 */
export async function forward(choose, { port = 0, address = "127.0.0.1", sockets = new Set() } = {}) {
  const server = createServer({ noDelay: true }, async (client) => {
    client.on("error", () => {}); // while a node is being chosen
    const target = await choose();
    if (!target || client.destroyed) return void client.destroy();
    const node = connect({ host: target.hostname, port: target.port, noDelay: true });
    for (const [from, to] of [[client, node], [node, client]]) {
      sockets.add(from);
      from.on("error", () => to.destroy()).on("close", () => sockets.delete(from)).pipe(to);
    }
  });
  await once(server.listen(port, address).unref(), "listening");
  return server;
}

/** Chooses nodes by their health checks. Like most load balancers, it leaves the connections to an unhealthy node open. */
export class Balancer {
  #nodes;
  #status = new Map(); // of each region's last health check; 0 without a response
  #closed = false;

  /** @param {{region: string, http: string}[]} nodes */
  constructor(nodes) {
    this.#nodes = nodes;
    for (const node of nodes) this.#check(node);
  }

  /**
   * Returns the preferred node if it is ready, and otherwise the healthiest one.
   * @param {string} region
   * @returns {{region: string, http: string}}
   */
  pick(region) {
    const health = (node) => ({ 200: 4, 503: 2 })[this.#status.get(node.region)] ?? 0;
    const score = (node) => health(node) + Number(node.region === region);
    return this.#nodes.toSorted((a, b) => score(b) - score(a))[0];
  }

  /**
   * Like pick, but skips a node whose process is gone, without waiting for its next health check.
   * @param {string} region
   * @returns {Promise<{region: string, http: string}>}
   */
  async redispatch(region) {
    const node = this.pick(region);
    await fetch(`${node.http}/readyz`, { signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) })
      .then((response) => response.text()).catch(() => this.#status.set(node.region, 0));
    return this.pick(region);
  }

  close() {
    this.#closed = true;
  }

  async #check({ region, http }) {
    while (!this.#closed) {
      const response = await fetch(`${http}/readyz`, { signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) }).catch(() => null);
      await response?.text().catch(() => {});
      this.#status.set(region, response?.status ?? 0);
      await sleep(CHECK_INTERVAL_MS);
    }
  }
}

/** A port of the balancer for one client, so that its connections can be cut. */
export class Frontend {
  /** The region of the preferred node. */
  entry = "";
  #sockets = new Set();
  #cuts = 0;

  /**
   * Listens until the process exits.
   * @param {Balancer} balancer
   * @param {boolean} [redispatch] for a client that makes only one attempt to resume
   * @returns {Promise<number>} the loopback port
   */
  async listen(balancer, redispatch) {
    const server = await forward(async () => {
      const { http } = redispatch ? await balancer.redispatch(this.entry) : balancer.pick(this.entry);
      return this.#cuts > 0 ? undefined : new URL(http);
    }, { sockets: this.#sockets });
    return server.address().port;
  }

  /**
   * Closes the open connections, and refuses new ones.
   * @returns {() => void} ends the cut
   */
  cut() {
    this.#cuts++;
    for (const socket of this.#sockets) socket.destroy();
    return () => void this.#cuts--;
  }
}
