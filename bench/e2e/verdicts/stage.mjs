// Two nodes and three Chromium participants on the emulated network, each in a site of its own.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readFile, rmdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { ADMIN_PORT } from "../lib/addresses.mjs";
import { launch, open } from "../lib/browser.mjs";
import { until } from "../lib/check.mjs";
import { all, Deployment } from "../lib/deployment.mjs";
import { token } from "../lib/token.mjs";

/** The region of each participant. Only ada publishes. */
const PARTICIPANTS = { ada: "paris", blaise: "lyon", chloe: "paris" };
const REGIONS = ["paris", "lyon"];
const RTT_MS = 30;
// The kernel's default period for CPU quotas.
const QUOTA_PERIOD_US = 100_000;

/** @typedef {() => Promise<unknown>} Undo */

/** Runs in a page. */
async function joinRoom({ url, credential, publish }) {
  const room = (window.room = new window.LivekitClient.Room({ dynacast: true, publishDefaults: { dtx: false } }));
  room.on("trackSubscribed", (track) => Object.assign(document.body.appendChild(track.attach()), { width: 160 }));
  await room.connect(url, credential);
  if (!publish) return;
  await room.localParticipant.setMicrophoneEnabled(true, { echoCancellation: false, noiseSuppression: false, autoGainControl: false });
  await room.localParticipant.setCameraEnabled(true, { resolution: { width: 960, height: 540, frameRate: 15 } });
}

export class Stage {
  #ctx;
  #pages = {};
  #network;
  #deployment;

  /** @param {object} ctx the suite's context, with which everything ends */
  constructor(ctx) {
    this.#ctx = ctx;
    Object.assign(this, { binary: ctx.binary, out: ctx.out });
  }

  /** @returns {Promise<void>} */
  async start() {
    const clientSites = Object.keys(PARTICIPANTS);
    // IPv4 only, and with the default of region learning.
    const settings = () => ({ advertise_extra: undefined, region_learning: undefined });
    this.#deployment = await Deployment.start(this.#ctx, { regions: REGIONS, pathOf: () => ({ rtt: RTT_MS }), clientSites, nat: false, settings });
    this.#network = this.#deployment.network;
    for (const name of clientSites) {
      const url = `http://127.0.0.1:${await this.#network.serve(name, Number(new URL(this.#ctx.site.url).port))}/`;
      this.#pages[name] = await this.#open(name, url);
    }
  }

  /**
   * Joins all participants, and waits until the subscribers have decoded video.
   * @param {string} room
   * @returns {Promise<void>}
   */
  async join(room) {
    await all(Object.entries(PARTICIPANTS).map(async ([name, region]) => {
      const page = this.#pages[name];
      const url = `${this.#deployment.nodes[region].ws}?region=${region}`;
      await page.reload();
      await page.evaluate(joinRoom, { url, credential: token(room, name, {}, this.#deployment.key), publish: name === "ada" });
      if (name !== "ada") await until(`${name} decodes video`, 15, () => page.evaluate(() => document.querySelector("video")?.videoWidth > 0));
    }));
  }

  /** @returns {Promise<unknown>} */
  leave() {
    return all(Object.values(this.#pages).map((page) => page.evaluate(() => window.room?.disconnect())));
  }

  /**
   * Impairs one direction of a path.
   * @param {string} from
   * @param {string} to
   * @param {Partial<import("../network/network.mjs").Path>} impairment
   * @returns {Promise<Undo>}
   */
  async impair(from, to, impairment) {
    await this.#network.connect(from, to, { rtt: RTT_MS, oneWay: true, ...impairment });
    return () => this.#network.connect(from, to, { rtt: RTT_MS });
  }

  /**
   * Silently drops the UDP that a participant sends, as a firewall does.
   * @param {string} name
   * @returns {Promise<Undo>}
   */
  async blockUDP(name) {
    await this.#run(name, "nft", "add table inet wall; add chain inet wall out { type filter hook output priority 0; }; add rule inet wall out meta l4proto udp drop");
    return () => this.#run(name, "nft", "delete table inet wall");
  }

  /**
   * Gives a node a CPU quota, as a container limit does.
   * @param {string} region
   * @param {number} cores at least 0.01
   * @returns {Promise<Undo>}
   */
  async limitCPU(region, cores) {
    const pid = String(this.#deployment.child(region).pid);
    const v1 = existsSync("/sys/fs/cgroup/cpu/cpu.cfs_quota_us");
    const root = v1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup";
    const [, previous] = (await readFile(`/proc/${pid}/cgroup`, "utf8")).match(v1 ? /\bcpu\b[^:]*:(.*)/ : /^0::(.*)/m);
    const group = path.join(root, `maille-verdicts-${pid}`);
    await mkdir(group);
    await writeFile(path.join(group, v1 ? "cpu.cfs_quota_us" : "cpu.max"), String(Math.round(cores * QUOTA_PERIOD_US)));
    await writeFile(path.join(group, "cgroup.procs"), pid);
    return async () => {
      await writeFile(path.join(root, previous, "cgroup.procs"), pid);
      await rmdir(group);
    };
  }

  /**
   * Runs `maille sessions` on the node in Paris.
   * @param {...string} args
   * @returns {Promise<string>} its output
   */
  sessions(...args) {
    return this.#run("paris", this.binary, "sessions", ...args);
  }

  /**
   * Saves screenshots of the console in Paris.
   * @param {Record<string, Record<string, string>>} views the parameters of each view, by file name
   * @returns {Promise<void>}
   */
  async screenshots(views) {
    const url = `http://127.0.0.1:${ADMIN_PORT}/`;
    const page = await this.#open("paris", url, { viewport: { width: 1400, height: 900 } });
    for (const [name, parameters] of Object.entries(views)) {
      await page.goto("about:blank");
      await page.goto(`${url}#${new URLSearchParams(parameters)}`);
      await page.locator("#history-body").filter({ hasText: /./, hasNotText: "Loading" }).waitFor();
      await page.screenshot({ path: path.join(this.out, `${name}.png`), fullPage: true });
    }
  }

  async #run(name, ...command) {
    const [program, ...args] = this.#network.sites[name].command(...command);
    return (await promisify(execFile)(program, args)).stdout;
  }

  async #open(name, url, options) {
    const executable = await this.#network.sites[name].launcher(path.join(this.out, `${name}.sh`), process.env.CHROMIUM || "/usr/bin/chromium");
    const browser = await launch({ executable, more: ["--use-fake-device-for-media-stream=fps=15"] });
    this.#ctx.undo.push(() => browser.close());
    return (await open(browser, name, url, this.out, { watch: false, ...options })).page;
  }
}
