// An emulated dual-stack internet. Each site is a network namespace, and all traffic between sites, signalling
// included, is subject to the delay, jitter and loss of their path. Needs root, iproute2, nftables and conntrack.
import { execFile, spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { getPriority } from "node:os";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { Failure, Skip } from "../lib/check.mjs";
import { need } from "../lib/program.mjs";
import { file } from "../lib/site.mjs";

const NS_PER_MS = 1e6;
const PRIVATE_ADDRESS = "192.168.1.2";
// A NAT takes its public ports from one range, and from the next after a rebinding.
const NAT_FIRST_PORT = 10_000;
const NAT_RANGE_SIZE = 2000;

/**
 * @typedef {object} Path The same in both directions, unless oneWay is set.
 * @property {number} rtt in milliseconds, without jitter
 * @property {number} [jitter] the maximum extra delay of a packet, in milliseconds; the emulator adds up to 6 of its own
 * @property {number} [loss] the fraction of packets lost
 * @property {number} [burst] the mean number of consecutive packets lost
 * @property {number} [rate] the bandwidth in bit/s
 * @property {number} [queue] the bytes that can wait for that bandwidth; by default, those of 100 ms
 * @property {boolean} [oneWay] leaves the opposite direction as it is
 */

export class Site {
  #natPort = NAT_FIRST_PORT;

  /**
   * @param {string} name
   * @param {{namespace: string, device: string, ipv4: string, ipv6: string}} description
   */
  constructor(name, description) {
    Object.assign(this, { name, ...description });
  }

  /**
   * Returns the command line that runs a command in this site.
   * @param {...string} command
   * @returns {string[]}
   */
  command(...command) {
    return ["nsenter", `--net=${this.namespace}`, "--", ...command];
  }

  /**
   * Writes an executable that starts a browser in this site.
   * @param {string} script its path
   * @param {string} program
   * @returns {Promise<string>} script
   */
  async launcher(script, program) {
    // As root, a browser would raise the priority of its threads and starve the nodes. Nor may it inherit a raised one.
    const nice = Math.max(0, -getPriority());
    const command = this.command("nice", "-n", String(nice), "setpriv", "--bounding-set=-sys_nice", `'${program}'`);
    // A browser has a session of its own, and Linux first divides CPU time among sessions (see autogroup in sched(7)).
    const yieldCPU = `[ ! -e /proc/self/autogroup ] || echo ${nice} > /proc/self/autogroup`;
    await writeFile(script, `#!/bin/sh\n${yieldCPU}\nexec ${command.join(" ")} "$@"\n`, { mode: 0o755 });
    return script;
  }

  /**
   * Adds the IPv6 address, and default routes for both families.
   * @returns {Promise<void>}
   */
  configure() {
    return this.#shell(`
      echo 0 > /proc/sys/net/ipv6/conf/all/disable_ipv6
      ip address add ${this.ipv6}/64 dev ${this.device} nodad
      ip -6 route add default dev ${this.device}
      ip route add default dev ${this.device}`);
  }

  /**
   * Puts the site behind a symmetric NAT, which only lets replies in. It also translates the ports of IPv6, so that a
   * rebinding affects whichever family a browser has selected.
   * @returns {Promise<void>}
   */
  async hideBehindNAT() {
    await this.#shell(`
      ip address add ${PRIVATE_ADDRESS}/24 dev ${this.device}
      ip address del ${this.ipv4}/32 dev ${this.device}
      ip route flush table all src ${this.ipv4}
      nft add table inet home
      nft add chain inet home out '{ type nat hook postrouting priority srcnat; }'
      nft add chain inet home in '{ type filter hook input priority filter; }'
      nft add rule inet home in iifname ${this.device} ct state new drop`);
    await this.#translate();
  }

  /**
   * Makes the NAT forget its UDP mappings and assign other ports. Fails if it had none.
   * @returns {Promise<void>}
   */
  async rebind() {
    this.#natPort += NAT_RANGE_SIZE;
    await this.#translate();
    await this.#shell("for family in ipv4 ipv6; do conntrack --delete --proto udp --family $family || true; done | grep udp");
  }

  /**
   * Makes the site's new TCP connections fill a queue until it drops packets, like Linux's default, CUBIC. A site
   * inherits the machine's algorithm, and BBR keeps queues short. Reno is the only one that every namespace may select.
   * @returns {Promise<void>}
   */
  useLossBasedTCP() {
    return this.#shell("echo reno > /proc/sys/net/ipv4/tcp_congestion_control");
  }

  /** Drops what arrives for the media ports of the site's node. */
  closeMediaPorts() {
    return this.#shell(`
      nft add table inet media
      nft add chain inet media in '{ type filter hook input priority 0; }'
      nft add rule inet media in udp dport 7882 drop
      nft add rule inet media in tcp dport 7881 drop`);
  }

  /** Drops the nodes' STUN packets, whose magic cookie follows the UDP header and four bytes (RFC 8489 section 5). */
  dropStunResponses() {
    return this.#shell(`
      nft add table inet stun
      nft add chain inet stun in '{ type filter hook input priority 0; }'
      nft add rule inet stun in udp sport 7882 @th,96,32 0x2112a442 drop`);
  }

  #translate() {
    const ports = `${this.#natPort}-${this.#natPort + NAT_RANGE_SIZE - 1}`;
    const rule = (to) => `add rule inet home out oifname ${this.device} meta l4proto { tcp, udp } snat ${to}:${ports} fully-random`;
    return this.#shell(`nft 'flush chain inet home out; ${rule(`ip to ${this.ipv4}`)}; ${rule(`ip6 to [${this.ipv6}]`)}'`);
  }

  async #shell(script) {
    const [program, ...args] = this.command("sh", "-ec", script);
    await promisify(execFile)(program, args);
  }
}

export class Network {
  /** @type {Record<string, Site>} */
  sites = {};
  #emulator;
  #replies;
  #stderr;

  /**
   * Creates sites whose paths have no delay yet. Skips the case if this machine cannot.
   * @param {string[]} names
   * @returns {Promise<Network>}
   */
  static async open(names) {
    if (process.getuid() !== 0) throw new Skip("needs root to create network namespaces");
    need("nft", "nftables");
    need("conntrack");
    const network = new Network();
    network.#emulator = spawn("go", ["run", ".", ...names], { cwd: file("network") });
    network.#replies = createInterface(network.#emulator.stdout)[Symbol.asyncIterator]();
    network.#stderr = text(network.#emulator.stderr);
    for (const [name, description] of Object.entries(await network.#reply())) {
      network.sites[name] = new Site(name, description);
      await network.sites[name].configure();
    }
    return network;
  }

  /**
   * Sets the path between two sites.
   * @param {string} from
   * @param {string} to
   * @param {Path} path
   * @returns {Promise<void>}
   */
  async connect(from, to, { rtt, jitter = 0, loss, burst, rate, queue, oneWay }) {
    const path = { delay: (rtt / 2) * NS_PER_MS, jitter: jitter * NS_PER_MS, loss, burst, rate, queue };
    await this.#request({ from, to, oneWay, path });
  }

  /**
   * Drops all packets in one direction, or stops doing so.
   * @param {string} from
   * @param {string} to
   * @param {boolean} [cut]
   * @returns {Promise<void>}
   */
  async cut(from, to, cut = true) {
    await this.#request({ from, to, cut });
  }

  /**
   * Makes a TCP port of a site reachable on this process's loopback address, without delay.
   * @param {string} site
   * @param {number} [port] by default, the port that is returned
   * @returns {Promise<number>}
   */
  reach(site, port) {
    return this.#request({ to: site, port });
  }

  /**
   * Makes a loopback TCP port of this process reachable at the addresses of a site.
   * @param {string} site
   * @param {number} port
   * @returns {Promise<number>} the port in the site
   */
  serve(site, port) {
    return this.#request({ from: site, port });
  }

  /** @returns {Promise<void>} */
  async close() {
    this.#emulator.stdin.end();
    await this.#stderr;
  }

  #request(request) {
    this.#emulator.stdin.write(`${JSON.stringify(request)}\n`);
    return this.#reply();
  }

  async #reply() {
    const { done, value } = await this.#replies.next();
    if (!done) return JSON.parse(value);
    const message = (await this.#stderr).trim();
    throw message.includes("not available on this machine") ? new Skip(message) : new Failure(`the network emulator exited: ${message}`);
  }
}
