// An emulated access link: a UDP relay between one browser page and the server, with delay, seeded loss and a
// rate limit in each direction. Unlike a network namespace it needs no root and reaches a server anywhere.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, isIPv6 } from "node:net";

const IP_UDP_BYTES = 28;
const QUEUE_MS = 300; // drop-tail buffer in front of a rate limit, as in a home router

/** @typedef {{delayMs: number, loss?: number, kbit?: number}} Conditions One direction; loss is from 0 to 1. */

/** A linear congruential generator with values from 0 to 1. */
function seeded(seed) {
  let state = Math.imul(seed, 0x9e3779b1);
  return () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
}

class Direction {
  /** @type {Conditions} */
  conditions = { delayMs: 0 };
  #random;
  #busyUntil = 0;
  #inFlight = [];

  constructor(seed) {
    this.#random = seeded(seed);
  }

  /** Calls deliver when a datagram arrives, if it does. Datagrams stay in order. */
  carry(bytes, deliver) {
    const { delayMs, loss = 0, kbit = Infinity } = this.conditions;
    const now = performance.now();
    if (loss > 0 && this.#random() < loss) return;
    if (this.#busyUntil - now > QUEUE_MS) return;
    this.#busyUntil = Math.max(this.#busyUntil, now) + (8 * (bytes + IP_UDP_BYTES)) / kbit;
    if (this.#inFlight.push({ at: this.#busyUntil + delayMs, deliver }) === 1) this.#drain();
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
   * Opens a loopback port that leads to one of the server's ICE candidates.
   * @param {string} address
   * @param {number} port
   * @returns {Promise<number>} the loopback port
   */
  async relay(address, port) {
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
    await once(front.bind(0, "127.0.0.1"), "listening");
    return front.address().port;
  }

  /**
   * Opens a loopback port that leads to a TCP port of the server. Use it only on a link without loss or rate limit.
   * @param {string} address
   * @param {number} port
   * @returns {Promise<number>} the loopback port
   */
  async proxy(address, port) {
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
    await once(front.listen(0, "127.0.0.1"), "listening");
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
