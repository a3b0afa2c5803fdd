// An emulated link: a UDP relay between a browser page and the server, or between two nodes, with delay, seeded loss and a
// rate limit in each direction. Unlike a network namespace it needs no root and reaches a server anywhere.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, isIPv6 } from "node:net";

const IP_UDP_BYTES = 28;
const QUEUE_MS = 300; // drop-tail buffer in front of a rate limit, as in a home router

/**
 * @typedef {object} Conditions One direction.
 * @property {number} delayMs
 * @property {number} [loss] from 0 to 1
 * @property {number} [burst] the mean number of consecutive datagrams lost; without it, losses are independent
 * @property {number} [kbit]
 */

/** @typedef {{address?: string, port?: number}} Listen By default, a free loopback port. */

/** A linear congruential generator with values from 0 to 1. */
function seeded(seed) {
  let state = Math.imul(seed, 0x9e3779b1);
  return () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
}

class Direction {
  /** @type {Conditions} */
  conditions = { delayMs: 0 };
  offeredBytes = 0;
  deliveredBytes = 0;
  #random;
  #inBurst = false;
  #busyUntil = 0;
  #inFlight = [];

  constructor(seed) {
    this.#random = seeded(seed);
  }

  /** Calls deliver when a datagram arrives, if it does. Datagrams stay in order. */
  carry(bytes, deliver) {
    const { delayMs, kbit = Infinity } = this.conditions;
    const now = performance.now();
    this.offeredBytes += bytes;
    if (this.#lose() || this.#busyUntil - now > QUEUE_MS) return;
    this.deliveredBytes += bytes;
    this.#busyUntil = Math.max(this.#busyUntil, now) + (8 * (bytes + IP_UDP_BYTES)) / kbit;
    if (this.#inFlight.push({ at: this.#busyUntil + delayMs, deliver }) === 1) this.#drain();
  }

  /** The Gilbert model of bench/load/netpath. */
  #lose() {
    const { loss, burst } = this.conditions;
    if (!loss) return false;
    if (!burst) return this.#random() < loss;
    return (this.#inBurst = this.#random() < (this.#inBurst ? 1 - 1 / burst : loss / (1 - loss) / burst));
  }

  #drain() {
    const queue = this.#inFlight;
    while (queue.length && queue[0].at <= performance.now()) queue.shift().deliver();
    if (queue.length) setTimeout(() => this.#drain(), queue[0].at - performance.now());
  }
}

export class Link {
  #sockets = [];

  /** @param {number} seed selects which datagrams are lost */
  constructor(seed) {
    this.up = new Direction(2 * seed);
    this.down = new Direction(2 * seed + 1);
  }

  /**
   * Opens a port that leads to a UDP port of the server.
   * @param {string} address
   * @param {number} port
   * @param {Listen} [listen]
   * @returns {Promise<number>} the port that was opened
   */
  async relay(address, port, listen) {
    const front = this.#open("udp4");
    const backs = new Map(); // like a NAT, one outside socket for each of the browser's
    front.on("message", (data, client) => {
      const key = `${client.address}:${client.port}`;
      if (!backs.has(key)) {
        const back = this.#open(isIPv6(address) ? "udp6" : "udp4");
        back.on("message", (reply) => this.down.carry(reply.length, () => this.#send(front, reply, client)));
        backs.set(key, back);
      }
      this.up.carry(data.length, () => this.#send(backs.get(key), data, { address, port }));
    });
    await once(front.bind(listen?.port ?? 0, listen?.address ?? "127.0.0.1"), "listening");
    return front.address().port;
  }

  /**
   * Opens a loopback port that leads to a TCP port of the server. Use it only on a link without loss or rate limit.
   * @param {string} address
   * @param {number} port
   * @param {Listen} [listen]
   * @returns {Promise<number>} the loopback port
   */
  async proxy(address, port, listen) {
    const pipe = (from, direction, to) => {
      from.on("data", (data) => direction.carry(data.length, () => to.write(data)));
      from.on("close", () => direction.carry(0, () => to.end()));
    };
    const front = createServer({ noDelay: true }, (client) => {
      const server = connect({ host: address, port, noDelay: true });
      for (const socket of [client, server]) socket.on("error", () => {}); // "close" follows
      pipe(server, this.down, client);
      this.up.carry(0, () => this.down.carry(0, () => pipe(client, this.up, server))); // the round trip of the handshake
    });
    this.#sockets.push(front);
    await once(front.listen(listen?.port ?? 0, listen?.address ?? "127.0.0.1"), "listening");
    return front.address().port;
  }

  #open(type) {
    const socket = createSocket({ type, recvBufferSize: 1 << 20 });
    socket.on("error", () => {}); // an unreachable candidate is for ICE to discover
    this.#sockets.push(socket);
    return socket;
  }

  #send(socket, data, to) {
    if (this.#sockets.length) socket.send(data, to.port, to.address);
  }

  close() {
    for (const socket of this.#sockets.splice(0)) socket.close();
  }
}
