// Machines on one bridge, each in a network namespace, with a DNS server and a load balancer. This process must run in
// private network and mount namespaces, which suite.mjs arranges. Their nodes belong to ctx.deployment.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { forward } from "../lib/balancer.mjs";
import { assert, Hopeless, until } from "../lib/check.mjs";
import { start } from "../lib/program.mjs";

/** The address of this process, and of the services that it provides to the machines. */
export const GATEWAY = "10.77.0.1";
const DNS_MANAGEMENT = "127.0.0.1:8055";
const HEALTH_INTERVAL_MS = 500;

/** Runs a program, and resolves to its output. */
export const run = async (program, ...args) => (await promisify(execFile)(program, args.map(String), { maxBuffer: 16 << 20 })).stdout;
const ip = (command) => run("ip", ...command.split(" "));

class Machine {
  constructor(ctx, id, address, dir, pid) {
    Object.assign(this, { ctx, id, address, dir, enter: ["-t", pid, "-n", "--"] });
  }

  /** Starts the node's process in the machine's directory. A restart needs no arguments. */
  start(command = this.command, env = this.env) {
    const child = this.ctx.deployment.run(this.id, ["nsenter", ...this.enter, "env", "-C", this.dir, ...command], env);
    // The node must end before the network and the servers that it uses.
    this.ctx.undo.push(() => child.kill("SIGKILL"));
    Object.assign(this, { command, env, child, running: true });
  }

  isReady() {
    return fetch(`http://${this.address}:7880/readyz`, { signal: AbortSignal.timeout(2000) }).then(async (res) => (await res.text()) === "ok\n", () => false);
  }

  /** Waits until the node accepts clients, and notes the name and the region that it has announced. */
  async ready() {
    await until(`${this.id} is ready`, 10, () => {
      if (this.child.exited) throw new Hopeless(`${this.id} exited: ${this.child.printed}`);
      return this.isReady();
    });
    [, this.name, this.region] = this.child.printed.match(/node (\S+) in (\S+) is serving/);
  }

  async stop(signal = "SIGTERM") {
    this.running = false;
    const { code } = await this.child.kill(signal);
    assert(signal === "SIGKILL" || code === 0, `${this.name} exited with ${code}`);
  }

  /** Runs a maille command on the machine. */
  cli(...args) {
    return run("nsenter", ...this.enter, this.ctx.binary, ...args);
  }

  async status() {
    return JSON.parse(await this.cli("status", "--json"));
  }
}

export class LAN {
  machines = [];

  /** Creates the network and its DNS server. */
  static async open(ctx) {
    const { dir } = ctx.deployment;
    for (const command of ["link set lo up", "link add br0 address 02:00:00:00:00:01 type bridge", `addr add ${GATEWAY}/24 dev br0`, "link set br0 up", "route add default dev br0"]) await ip(command);
    await writeFile(path.join(dir, "resolv.conf"), `nameserver ${GATEWAY}\n`);
    await run("mount", "--bind", path.join(dir, "resolv.conf"), "/etc/resolv.conf");
    start(ctx, "resolver", "pebble-challtestsrv", [
      "-dns01", `${GATEWAY}:53`, "-management", DNS_MANAGEMENT, "-defaultIPv4", "", "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "",
    ]);
    await until("the DNS server is ready", 5, () => fetch(`http://${DNS_MANAGEMENT}/`).then(() => true, String));
    return Object.assign(new LAN(), { ctx, dir, ca: path.join(dir, "ca") });
  }

  get running() {
    return this.machines.filter((m) => m.running);
  }

  /** Adds a machine on which nothing runs yet. Calls must not overlap. */
  async addMachine() {
    const id = `machine${this.machines.length + 1}`;
    const holder = start(this.ctx, `${id}-network`, "unshare", ["-n", "sh", "-c", "echo ready; exec sleep infinity"]);
    await once(holder.stdout, "data");
    const machine = new Machine(this.ctx, id, `10.77.0.${this.machines.length + 11}`, path.join(this.dir, id), holder.pid);
    await mkdir(machine.dir);
    await ip(`link add ${id} type veth peer name eth0 netns ${holder.pid}`);
    await ip(`link set ${id} master br0 up`);
    await run("nsenter", ...machine.enter, "sh", "-ec", `ip link set lo up; ip addr add ${machine.address}/24 dev eth0; ip link set eth0 up; ip route add default via ${GATEWAY}`);
    this.machines.push(machine);
    return machine;
  }

  /** Replaces the A records of a name. */
  async resolve(host, machines) {
    const body = JSON.stringify({ host, addresses: machines.map((m) => m.address) });
    for (const action of ["clear-a", "add-a"]) await fetch(`http://${DNS_MANAGEMENT}/${action}`, { method: "POST", body });
  }

  /** Writes a region's credential and configuration, and resolves to the command that each of its machines runs. */
  async image(region, settings) {
    const home = path.join(this.dir, region);
    await run(this.ctx.binary, "cert", "credential", "--ca", this.ca, "--region", region, "--dir", path.join(home, "certs"));
    const { key, gossipKey } = this.ctx.deployment;
    const config = { certs_dir: "certs", keys: { [key.name]: key.secret }, gossip_keys: [gossipKey], bootstrap_expect: 3, ...settings };
    await writeFile(path.join(home, "node.yaml"), JSON.stringify(config, null, 1));
    return [this.ctx.binary, "serve", "-c", path.join(home, "node.yaml"), "--data-dir", "data"];
  }

  /** Forwards the connections to a port of the gateway to the machines that choose returns, in turn. */
  async forward(port, choose) {
    let turn = 0;
    const server = await forward(() => {
      const machines = choose();
      return machines.length > 0 ? { hostname: machines[turn++ % machines.length].address, port } : undefined;
    }, { port, address: GATEWAY });
    this.ctx.undo.push(async () => server.close());
  }

  /** Balances signalling over the nodes that pass their health check. */
  async balance() {
    const check = () => Promise.all(this.machines.map(async (m) => (m.healthy = await m.isReady())));
    const timer = setInterval(check, HEALTH_INTERVAL_MS);
    this.ctx.undo.push(async () => clearInterval(timer));
    await check();
    await this.forward(7880, () => this.machines.filter((m) => m.healthy));
  }

  /** Waits until the running machines are the only members, and the given number of them vote. */
  async settled(voters) {
    await Promise.all(this.running.map((m) => m.ready()));
    const want = this.running.map((m) => m.name).sort().join();
    await until(`the members are ${want}, with ${voters} voters`, 10, async () => {
      const members = (await this.running[0].status()).nodes.filter((n) => n.raft !== "none");
      const voting = members.filter((n) => ["leader", "voter"].includes(n.raft));
      return (members.map((n) => n.name).sort().join() === want && voting.length === voters) || members.map((n) => `${n.name} ${n.state} ${n.raft}`);
    });
  }
}

/** Reads files into an object, as kubectl create secret --from-file does. paths has the path of each key. */
export async function readFiles(paths) {
  return Object.fromEntries(await Promise.all(Object.entries(paths).map(async ([key, file]) => [key, await readFile(file)])));
}
