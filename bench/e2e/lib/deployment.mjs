// The one way to start nodes. Deployment.start runs them in one of three places:
//
//   Deployment.start(ctx, { regions, settings })           `maille serve` on this machine's network; needs no root
//   Deployment.start(ctx, { regions, settings, pathOf })   `maille serve` on the emulated network, a site for each node
//   Deployment.start(ctx, { regions, dev: [] })            `maille dev`, which runs all nodes in one process
//
// A node of `maille serve` has a configuration file, a certificate and keys, as an operator would make them.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { enter, launchInSite } from "../network/clients.mjs";
import { Network } from "../network/network.mjs";
import { ADMIN_PORT, nodes as devNodes, PORT_STEP, PORTS, urlsOf } from "./addresses.mjs";
import { assert, until } from "./check.mjs";
import { cli } from "./cli.mjs";
import { NodeProcess } from "./nodeprocess.mjs";
import { devKey } from "./token.mjs";

const READY_TIMEOUT_S = 20;

/**
 * @typedef {object} Options
 * @property {string[]} [regions] one node each, named after it; by default paris, lyon and marseille
 * @property {(node: {region: string, certs: string, network?: Network}) => object | Promise<object>} [settings] replace
 *   top-level keys of a node's configuration; certs is the directory of its certificate
 * @property {Record<string, string>} [env] further environment variables of the nodes
 * @property {Record<string, string>} [binaries] by region, for nodes that run another release
 * @property {string} [cluster] the name in the CA and in each configuration
 * @property {boolean} [kill] ends the nodes with SIGKILL, which is the default on the emulated network. Otherwise they
 *   get SIGTERM, and must exit with 0.
 * @property {string[]} [dev] selects `maille dev`, with these further flags. Only regions, env and kill apply to it.
 * @property {string} [address] on which the nodes listen, outside the emulated network; by default 127.0.0.1
 * @property {(a: string, b: string) => import("../network/network.mjs").Path} [pathOf] selects the emulated network, and
 *   returns the path from a region to a later one, or to a client site. The remaining options need it.
 * @property {string[]} [clientSites] by default chromium, firefox and bots
 * @property {boolean} [nat] false gives the client sites public addresses
 * @property {string[]} [chromiumFlags]
 * @property {Record<string, string>} [firefoxEnv]
 * @property {Record<string, string | number>} [firefoxPrefs]
 */

/**
 * Like Promise.all, but waits for the others when one fails, so that nothing starts after the teardown.
 * @template T
 * @param {Promise<T>[]} promises
 * @returns {Promise<T[]>}
 */
export async function all(promises) {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}

/** Fails if another server has a node's signalling port, because it would pass the node's readiness check. */
async function assertPortFree({ http }) {
  const { hostname, port } = new URL(http), socket = net.connect(Number(port), hostname);
  const taken = await once(socket, "connect", { signal: AbortSignal.timeout(1000) }).then(() => true, () => false);
  socket.destroy();
  assert(!taken, `port ${port} is already taken: is another maille running?`);
}

export class Deployment {
  /** @type {Record<string, import("./addresses.mjs").NodeURLs>} by region */
  nodes = {};
  /** The API key. */
  key = { name: "APIe2e", secret: randomBytes(24).toString("hex") };
  gossipKey = randomBytes(32).toString("base64");
  /** @type {string} for logs and screenshots */
  out;
  /** @type {string} a temporary directory with ca, REGION/node.yaml, REGION/certs and REGION/data */
  dir;
  /** @type {Network | undefined} */
  network;
  /** @type {string | undefined} the URL of the test page on the emulated network */
  testPage;
  /** @type {Map<string, NodeProcess>} */
  #processes = new Map();
  #chromium;

  /**
   * Starts the nodes, and waits until they are ready. Everything ends with the act.
   * @param {{binary: string, out: string, room: string, undo: Function[], site?: {url: string}}} ctx the act's context
   * @param {Options} [options]
   * @returns {Promise<Deployment>}
   */
  static async start(ctx, options = {}) {
    const { regions = Object.keys(devNodes), pathOf, dev, kill = Boolean(pathOf) } = options;
    const { env, binaries = {}, chromiumFlags = [], firefoxEnv, firefoxPrefs } = options;
    const out = path.join(ctx.out, ctx.room);
    const deployment = Object.assign(new Deployment(), {
      ctx, out, regions, binary: ctx.binary, binaries, env, chromiumFlags, firefoxEnv, firefoxPrefs,
    });
    await mkdir(out, { recursive: true });
    if (pathOf) await deployment.#openNetwork(options);
    if (dev) Object.assign(deployment, { key: devKey, nodes: Object.fromEntries(regions.map((r) => [r, devNodes[r]])) });
    else await deployment.#configure(options);
    if (!pathOf) await Promise.all(Object.values(deployment.nodes).map(assertPortFree));

    // Added after whatever settings has started, so that the nodes end before the services that they use.
    ctx.undo.push(() => deployment.#stop(kill));
    if (dev) deployment.run("dev", [ctx.binary, "dev", ...dev, "--regions", regions.join()]);
    else for (const region of regions) deployment.spawn(region);
    await deployment.ready(regions, READY_TIMEOUT_S);
    return deployment;
  }

  /**
   * Returns a node's process, unless crash has ended it. With `maille dev`, all regions have the same one.
   * @param {string} region
   * @returns {NodeProcess | undefined}
   */
  child(region) {
    return this.#processes.get(region) ?? this.#processes.get("dev");
  }

  /**
   * @param {string[]} regions
   * @param {number} seconds
   * @returns {Promise<void>}
   */
  async ready(regions, seconds) {
    await Promise.all(regions.map((region) => this.child(region).ready([`${this.nodes[region].http}/readyz`], seconds)));
  }

  /**
   * Ends a node as kill -9 does.
   * @param {string} region
   * @returns {Promise<void>}
   */
  async crash(region) {
    const child = this.#processes.get(region);
    this.#processes.delete(region);
    await child.kill("SIGKILL");
  }

  /**
   * Starts a node again after crash, and waits until it is ready.
   * @param {string} region
   * @returns {Promise<void>}
   */
  async restart(region) {
    this.spawn(region);
    await this.ready([region], READY_TIMEOUT_S);
  }

  /**
   * Like restart, without waiting.
   * @param {string} region
   */
  spawn(region) {
    const command = [this.binaries[region] ?? this.binary, "serve", "--config", path.join(this.dir, region, "node.yaml")];
    this.run(region, this.network?.sites[region].command(...command) ?? command);
  }

  /**
   * Starts a node with a command of the caller's, such as that of a pod. It logs to maille-NAME.log.
   * @param {string} name
   * @param {string[]} command
   * @param {Record<string, string>} [env]
   * @returns {NodeProcess}
   */
  run(name, command, env = this.env) {
    const child = new NodeProcess(command, path.join(this.out, `maille-${name}.log`), env);
    this.#processes.set(name, child);
    return child;
  }

  /**
   * Creates a meeting on nodes that run the meeting service.
   * @param {"link" | "waiting_room"} [access]
   * @param {string[]} flags more of maille meeting create
   * @returns {Promise<{room: string, guest: string, host: string}>} its room, and the paths of its links
   */
  async createMeeting(access = "link", ...flags) {
    const admin = new URL(this.nodes[this.regions[0]].admin).host;
    let printed;
    await until("a meeting is created", 5, async () => {
      const options = ["--access", access, ...flags, "--admin", admin];
      printed = await cli(this.ctx.binary, "meeting", "create", "Budget", ...options);
      return Boolean(printed);
    });
    const [host, guest, id] = printed.match(/(\/m\/([^/]+)\/\S+)#host=\S+/);
    return { room: `meeting-${id}`, guest, host };
  }

  /**
   * Joins the act's room from a client site of the emulated network, without publishing.
   * @param {import("../network/clients.mjs").Participant} participant
   * @returns {Promise<import("./people.mjs").Person>}
   */
  enter(participant) {
    return enter(this, participant);
  }

  /**
   * Starts a browser in a site of the emulated network. It ends with the act.
   * @param {"chromium" | "firefox"} name
   * @param {string} participant
   * @param {string} [siteName]
   * @param {object} [options] of launch or launchFirefox in browser.mjs; tabs selects launchWithTabs
   * @returns {Promise<import("playwright-core").Browser | import("puppeteer-core").Browser>}
   */
  launch(name, participant, siteName = name, options = {}) {
    return launchInSite(this, name, participant, siteName, options);
  }

  /** @returns {Promise<import("playwright-core").Browser>} the browser that all Chromium participants share */
  chromium() {
    return (this.#chromium ??= this.launch("chromium", "chromium"));
  }

  /** @param {Options} options */
  async #openNetwork({ pathOf, clientSites = ["chromium", "firefox", "bots"], nat = true }) {
    const { ctx, regions } = this;
    const network = (this.network = await Network.open([...regions, ...clientSites]));
    ctx.undo.push(() => network.close());
    if (nat) for (const name of clientSites) await network.sites[name].hideBehindNAT();
    for (const [i, a] of regions.entries()) {
      for (const b of [...regions.slice(i + 1), ...clientSites]) await network.connect(a, b, pathOf(a, b));
    }
    this.testPage = `http://${network.sites[regions[0]].ipv4}:${await network.serve(regions[0], Number(new URL(ctx.site.url).port))}`;
  }

  /** @param {Options} options */
  async #configure({ settings, address = "127.0.0.1", cluster = "e2e" }) {
    const { binary, network, regions } = this;
    this.dir = await mkdtemp(path.join(os.tmpdir(), "maille-nodes-"));
    this.ctx.undo.push(() => rm(this.dir, { recursive: true, force: true }));
    const ca = path.join(this.dir, "ca");
    await cli(binary, "cert", "ca", "--cluster", cluster, "--dir", ca);
    for (const region of regions) {
      const home = path.join(this.dir, region), certs = path.join(home, "certs");
      await mkdir(home);
      await cli(binary, "cert", "node", "--ca", ca, "--name", region, "--region", region, "--dir", certs);
      const config = {
        name: region, region, cluster, data_dir: path.join(home, "data"), certs_dir: certs,
        keys: { [this.key.name]: this.key.secret }, gossip_keys: [this.gossipKey], bootstrap_expect: regions.length,
        ...(network ? this.#inSite(region) : this.#onAddress(region, address)),
        ...await settings?.({ region, certs, network }),
      };
      // YAML reads JSON.
      await writeFile(path.join(home, "node.yaml"), JSON.stringify(config, null, 1), { mode: 0o600 });
      this.nodes[region] = await this.#urlsOf(region, config);
    }
  }

  /** Returns the default settings of a node that shares an address with the others. */
  #onAddress(region, address) {
    const offset = (r) => PORT_STEP * this.regions.indexOf(r);
    return {
      bind: address,
      advertise: address,
      seeds: this.regions.filter((r) => r !== region).map((r) => `${address}:${PORTS.gossip + offset(r)}`),
      admin: `127.0.0.1:${ADMIN_PORT + offset(region)}`,
      ports: Object.fromEntries(Object.entries(PORTS).map(([name, port]) => [name, port + offset(region)])),
      room: { loudest: 0 },
    };
  }

  /** Returns the default settings of a node on the emulated network. */
  #inSite(region) {
    const { sites } = this.network;
    return {
      bind: "",
      advertise: sites[region].ipv4,
      advertise_extra: [sites[region].ipv6],
      seeds: this.regions.filter((r) => r !== region).map((r) => `${sites[r].ipv4}:${PORTS.gossip}`),
      admin: `127.0.0.1:${ADMIN_PORT}`,
      ports: {},
      room: {},
      region_learning: "off", // the participants of all regions share a site
    };
  }

  async #urlsOf(region, { bind, advertise, signal_bind, ports, admin }) {
    if (!this.network) return urlsOf(region, `${signal_bind?.[0] ?? (bind === "0.0.0.0" ? advertise : bind)}:${ports.signal}`, admin);
    const local = async (port) => `127.0.0.1:${await this.network.reach(region, port)}`;
    const http = `http://${await local(PORTS.signal)}`;
    return { ...urlsOf(region, `${this.network.sites[region].ipv4}:${PORTS.signal}`, await local(ADMIN_PORT)), http };
  }

  async #stop(kill) {
    const ends = await Promise.all(this.#processes.values().map((child) => (kill ? child.kill("SIGKILL") : child.stop())));
    assert(kill || ends.every(({ code }) => code === 0), `maille ended with ${JSON.stringify(ends)}`);
  }
}
