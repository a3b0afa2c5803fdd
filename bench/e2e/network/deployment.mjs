// Nodes, browsers and participants on the emulated network: each node in a site of its own, and each browser behind a NAT.
// New cases start their nodes with this launcher.
import { mkdir } from "node:fs/promises";
import path from "node:path";
import { launch, launchFirefox, launchWithTabs, open } from "../lib/browser.mjs";
import { BuiltInPage } from "../lib/builtin.mjs";
import { assert, until } from "../lib/check.mjs";
import { cli } from "../lib/cluster.mjs";
import { Person } from "../lib/people.mjs";
import { Served } from "../lib/served.mjs";
import { token } from "../lib/token.mjs";
import { Network } from "./network.mjs";

const CLIENT_SITES = ["chromium", "firefox", "bots"];
// The defaults, which every node can use in its own site.
const SIGNAL_PORT = 7880;
const GOSSIP_PORT = 7946;
const ADMIN_PORT = 6789;

/**
 * @typedef {object} Participant
 * @property {string} name
 * @property {"chromium" | "firefox"} browser
 * @property {"1pc" | "2pc" | "page"} client livekit-client with one or two peer connections, or the built-in page
 * @property {string} region of the node that is to serve its media
 * @property {string} [link] path of a meeting link, by which the page enters
 * @property {string} [origin] that serves the page, if not the node
 * @property {object} [context] options of its Playwright browser context
 * @property {object} [instance] a browser from launch, instead of the usual one
 * @property {string} [entry] region of the node that it connects to, if that is another
 * @property {string} [signalling] URL of a load balancer, to which livekit-client connects without naming a region
 * @property {boolean} [fallsBack] another region may serve its media
 * @property {object} [connect] options of livekit-client's Room.connect
 * @property {object} [room] options of livekit-client's Room
 * @property {object} [claims] further claims of its token
 * @property {() => void} [prepare] runs in the page before it joins
 * @property {() => Promise<void>} [beforeJoin] is awaited between loading the page and joining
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

export class Deployment {
  #chromium;

  /**
   * Starts the network and a node in each region. Everything ends with the act.
   * @param {object} ctx the act's context
   * @param {object} options
   * @param {string[]} options.regions
   * @param {(a: string, b: string) => import("./network.mjs").Path} options.pathOf from a region to a later one, or to a client site
   * @param {string[]} [options.clientSites]
   * @param {string[]} [options.chromiumFlags]
   * @param {Record<string, string>} [options.firefoxEnv]
   * @param {Record<string, string | number>} [options.firefoxPrefs]
   * @param {(network: Network, region: string) => Promise<object>} [options.settings] further configuration of a node
   * @param {Record<string, string>} [options.binaries] by region, for nodes that run another release
   * @returns {Promise<Deployment>}
   */
  static async start(ctx, {
    regions, pathOf, clientSites = CLIENT_SITES, chromiumFlags = [], firefoxEnv, firefoxPrefs, settings, binaries = {},
  }) {
    const out = path.join(ctx.out, ctx.room);
    await mkdir(out);
    const network = await Network.open([...regions, ...clientSites]);
    ctx.undo.push(() => network.close());
    for (const name of clientSites) await network.sites[name].hideBehindNAT();
    for (const [i, a] of regions.entries()) {
      for (const b of [...regions.slice(i + 1), ...clientSites]) await network.connect(a, b, pathOf(a, b));
    }
    const testPage = `http://${network.sites[regions[0]].ipv4}:${await network.serve(regions[0], Number(new URL(ctx.site.url).port))}`;
    const deployment = Object.assign(new Deployment(), { ctx, out, network, regions, testPage, chromiumFlags, firefoxEnv, firefoxPrefs });
    await deployment.#startNodes(settings, binaries);
    return deployment;
  }

  /**
   * Joins the act's room without publishing.
   * @param {Participant} participant
   * @returns {Promise<Person>}
   */
  async enter({
    name, browser, client, region, entry = region, signalling, fallsBack, connect, room, claims, prepare, beforeJoin,
    link, context, instance, origin,
  }) {
    const node = this.served.nodes[entry];
    const credential = token(this.ctx.room, name, claims, this.served.key);
    const pagePath = link ?? `/#${new URLSearchParams({ room: this.ctx.room, name, region })}`;
    const url = client === "page" ? (origin ?? node.page) + pagePath : this.testPage;
    // Firefox renders only its foreground tab, so each of its participants gets a process.
    instance ??= await (browser === "firefox" ? this.launch(browser, name) : this.chromium());
    const view = await open(instance, name, url, this.out, context);
    const person = new (client === "page" ? BuiltInPage : Person)(view, { name, region, url: signalling ?? `${node.ws}?region=${region}`, v0: client !== "1pc" });
    this.ctx.people[name] = person;
    if (prepare) await person.do(5, prepare);
    await beforeJoin?.();
    const { server, peers } = await person.join(credential, { publish: false, connect, room });
    assert(fallsBack || server.region === region, `${name} was placed in ${server.region}, not in ${region}`);
    assert(peers === (person.v0 ? 2 : 1), `${name} has ${peers} peer connections`);
    return person;
  }

  /**
   * Creates a meeting on nodes that run the meeting service.
   * @param {"link" | "waiting_room"} [access]
   * @param {string[]} flags more of maille meeting create
   * @returns {Promise<{room: string, guest: string, host: string}>} its room, and the paths of its links
   */
  async createMeeting(access = "link", ...flags) {
    const admin = new URL(this.served.nodes[this.regions[0]].admin).host;
    let printed;
    await until("a meeting is created", 5, async () => {
      const options = ["--access", access, ...flags, "--admin", admin];
      printed = await cli(this.ctx.binary, "meeting", "create", "Budget", ...options);
      return Boolean(printed);
    });
    const [host, guest, id] = printed.match(/(\/m\/([^/]+)\/\S+)#host=\S+/);
    return { room: `meeting-${id}`, guest, host };
  }

  /** @returns {Promise<import("playwright-core").Browser>} the browser that all Chromium participants share */
  chromium() {
    return (this.#chromium ??= this.launch("chromium", "chromium"));
  }

  async #startNodes(settings, binaries) {
    const { ctx, network, regions } = this;
    const more = {};
    for (const region of regions) more[region] = await settings?.(network, region);
    const served = new Served(ctx.binary, this.out, "", regions, (region) => ({
      advertise: network.sites[region].ipv4,
      advertise_extra: [network.sites[region].ipv6],
      seeds: regions.filter((r) => r !== region).map((r) => `${network.sites[r].ipv4}:${GOSSIP_PORT}`),
      admin: `127.0.0.1:${ADMIN_PORT}`,
      ports: {},
      room: {},
      region_learning: "off", // the participants of all regions share a site
      ...more[region],
    }));
    served.binaries = binaries;
    served.wrap = (region, command) => network.sites[region].command(...command);
    for (const region of regions) {
      const host = `${network.sites[region].ipv4}:${SIGNAL_PORT}`;
      const local = async (port) => `http://127.0.0.1:${await network.reach(region, port)}`;
      // ws and page are for clients, http and admin for this process.
      served.nodes[region] = { region, ws: `ws://${host}`, page: `http://${host}`, http: await local(SIGNAL_PORT), admin: await local(ADMIN_PORT) };
    }
    ctx.undo.push(async () => {
      await Promise.all(served.children.filter((c) => !c.exited).map((c) => served.crash(c.region)));
      await served.stop();
    });
    this.served = served;
    await served.start(20);
  }

  /**
   * Starts a browser, which ends with the act.
   * @param {"chromium" | "firefox"} name
   * @param {string} participant
   * @param {string} [siteName]
   * @param {object} [options] of launch or launchFirefox in lib/browser.mjs; tabs selects launchWithTabs
   * @returns {Promise<import("playwright-core").Browser | import("puppeteer-core").Browser>}
   */
  async launch(name, participant, siteName = name, options = {}) {
    const script = path.join(this.out, `${participant}.sh`);
    const site = this.network.sites[siteName];
    // Browsers only give cameras to secure origins.
    const origins = [this.testPage, ...this.regions.map((region) => this.served.nodes[region].page)];
    const browser = name === "firefox"
      ? await launchFirefox({
        ...options,
        executable: await site.launcher(script, process.env.FIREFOX || "/usr/bin/firefox-esr"),
        debuggingPort: await this.network.reach(siteName),
        env: { ...process.env, ...this.firefoxEnv },
        prefs: { "dom.securecontext.allowlist": origins.map((origin) => new URL(origin).hostname).join(), "media.peerconnection.ice.loopback": false, ...this.firefoxPrefs },
      })
      : await (options.tabs ? launchWithTabs : launch)({
        ...options,
        executable: await site.launcher(script, process.env.CHROMIUM || "/usr/bin/chromium"),
        more: [`--unsafely-treat-insecure-origin-as-secure=${origins}`, ...this.chromiumFlags],
      });
    this.ctx.undo.push(() => browser.close());
    return browser;
  }
}
