// A TCP load balancer with health checks. Like most, it leaves the connections to an unhealthy node open.
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const CHECK_INTERVAL_MS = 500;
const CHECK_TIMEOUT_MS = 1000;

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
   * @returns {Promise<number>} the loopback port
   */
  async listen(balancer) {
    const server = createServer({ noDelay: true }, (client) => {
      if (this.#cuts > 0) return void client.destroy();
      const { hostname: host, port } = new URL(balancer.pick(this.entry).http);
      const node = connect({ host, port, noDelay: true });
      for (const [from, to] of [[client, node], [node, client]]) {
        this.#sockets.add(from);
        from.on("error", () => to.destroy()).on("close", () => this.#sockets.delete(from)).pipe(to);
      }
    });
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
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
