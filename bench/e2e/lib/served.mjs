// Nodes as an operator runs them: `maille serve`, a process each, with a configuration
// file, certificates and keys made for the occasion.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { randomBytes } from "node:crypto";
import os from "node:os";
import path from "node:path";
import { Failure, Skip } from "./check.mjs";
import { cli, nodesAt } from "./cluster.mjs";
import { NodeProcess } from "./nodeprocess.mjs";

/** Returns an address of this machine for nodes that serve Firefox, which sends no UDP to a loopback address. */
export function interfaceAddress() {
  const found = Object.values(os.networkInterfaces()).flat().find((a) => a.family === "IPv4" && !a.internal);
  if (!found) throw new Skip("Firefox needs a network interface besides loopback");
  return found.address;
}

export class Served {
  /** more returns further settings of a region's node; it gets the folder of its certificate. */
  constructor(binary, out, address, regions, more = () => ({})) {
    Object.assign(this, { binary, out, address, regions, more, children: [], binaries: {} });
    this.nodes = nodesAt(address);
    this.key = { name: "APIe2e", secret: randomBytes(24).toString("hex") };
  }

  async start(seconds) {
    this.dir = await mkdtemp(path.join(os.tmpdir(), "maille-served-"));
    const ca = path.join(this.dir, "ca");
    await cli(this.binary, "cert", "ca", "--cluster", "e2e", "--dir", ca);
    const gossipKey = randomBytes(32).toString("base64");
    for (const [i, region] of this.regions.entries()) {
      const home = path.join(this.dir, region);
      await mkdir(home);
      await cli(this.binary, "cert", "node", "--ca", ca, "--name", region, "--region", region, "--dir", path.join(home, "certs"));
      const ports = { signal: 7880, ice_tcp: 7881, media_udp: 7882, link: 7883, cluster: 7884, gossip: 7946 };
      for (const name of Object.keys(ports)) ports[name] += 10 * i;
      const config = {
        name: region, region, cluster: "e2e", bind: this.address, advertise: this.address,
        data_dir: path.join(home, "data"), certs_dir: path.join(home, "certs"), ports, admin: `127.0.0.1:${6789 + 10 * i}`,
        keys: { [this.key.name]: this.key.secret }, gossip_keys: [gossipKey], bootstrap_expect: this.regions.length,
        seeds: this.regions.map((_, j) => `${this.address}:${7946 + 10 * j}`).filter((_, j) => j !== i), room: { loudest: 0 },
        ...this.more(region, path.join(home, "certs")),
      };
      // YAML reads JSON.
      await writeFile(path.join(home, "node.yaml"), JSON.stringify(config, null, 1), { mode: 0o600 });
      this.spawn(region);
    }
    await this.ready(this.regions, seconds);
  }

  async ready(regions, seconds) {
    await Promise.all(regions.map((r) => this.child(r).ready([`${this.nodes[r].http}/readyz`], seconds)));
  }

  /** Replace this to run a node's command through another program. */
  wrap(_region, command) {
    return command;
  }

  spawn(region) {
    const config = path.join(this.dir, region, "node.yaml");
    const command = this.wrap(region, [this.binaries[region] ?? this.binary, "serve", "--config", config]);
    const child = new NodeProcess(command, path.join(this.out, `maille-${region}.log`), this.env);
    this.children.push(Object.assign(child, { region }));
  }

  child(region) {
    return this.children.find((c) => c.region === region);
  }

  /** Ends the node of a region as kill -9 does. */
  async crash(region) {
    const child = this.child(region);
    this.children = this.children.filter((c) => c !== child);
    await child.kill("SIGKILL");
  }

  /** Starts a node again after crash. */
  async restart(region) {
    this.spawn(region);
    await this.ready([region], 20);
  }

  async stop() {
    const codes = await Promise.all(this.children.map(async (c) => (await c.stop()).code));
    await rm(this.dir, { recursive: true, force: true });
    if (codes.some((c) => c !== 0)) throw new Failure(`maille serve ended with ${codes}`);
  }

  kill() {
    for (const c of this.children) c.kill("SIGKILL");
  }
}
