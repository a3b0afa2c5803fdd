// Starts `maille dev`: three nodes in one process, on loopback.
import { execFile } from "node:child_process";
import net from "node:net";
import { promisify } from "node:util";
import { Failure } from "./check.mjs";
import { NodeProcess } from "./nodeprocess.mjs";

const run = promisify(execFile);
const TAIL_LINES = 60;

/** The nodes of `maille dev` and where each listens. */
export const nodesAt = (address) =>
  Object.fromEntries(
    ["paris", "lyon", "marseille"].map((region, i) => [region, { region, ws: `ws://${address}:${7880 + 10 * i}`, http: `http://${address}:${7880 + 10 * i}` }]),
  );
export const nodes = nodesAt("127.0.0.1");

const listening = (port) =>
  new Promise((resolve) => {
    const socket = net.connect(port, "127.0.0.1");
    const answer = (yes) => {
      socket.destroy();
      resolve(yes);
    };
    socket.setTimeout(1000, () => answer(false));
    socket.once("connect", () => answer(true)).once("error", () => answer(false));
  });

/** Runs one verb of maille and returns what it prints. */
export async function cli(binary, ...args) {
  try {
    const { stdout } = await run(binary, args, { timeout: 10_000, maxBuffer: 16 << 20 });
    return stdout;
  } catch (err) {
    throw new Failure(`maille ${args.join(" ")}: ${err.message}\n${err.stderr ?? ""}`);
  }
}

export class Cluster {
  constructor(binary, logFile, { regions = Object.keys(nodes), env = {} } = {}) {
    Object.assign(this, { binary, logFile, regions, env });
    this.nodes = regions.map((r) => nodes[r]);
  }

  get exited() {
    return this.child?.exited;
  }

  /** Starts the process and waits until every node says it is ready. */
  async start(seconds) {
    for (const n of this.nodes) {
      const port = Number(new URL(n.http).port);
      if (await listening(port)) throw new Failure(`port ${port} is already taken: is another maille running?`);
    }
    const t0 = Date.now();
    const args = ["dev", "--loudest", "0", "--regions", this.regions.join()];
    this.child = new NodeProcess([this.binary, ...args], this.logFile, this.env);
    await this.child.ready(this.nodes.map((n) => `${n.http}/readyz`), seconds);
    return Date.now() - t0;
  }

  /** Asks the process to end and says how it did. One that does not writes its goroutines to the log (SIGQUIT). */
  async stop() {
    return this.child?.stop() ?? { code: 0 };
  }

  kill() {
    this.child?.kill("SIGKILL");
  }

  tail(n = TAIL_LINES) {
    return (this.child?.printed ?? "").trimEnd().split("\n").slice(-n).join("\n");
  }

  cli(...args) {
    return cli(this.binary, ...args);
  }

  /** A join token from `maille token create`. */
  async token(room, identity, ...more) {
    const out = await this.cli("token", "create", "--room", room, "--identity", identity, "--json", ...more);
    const { token } = JSON.parse(out);
    if (!token) throw new Failure(`maille token create --json printed no "token": ${out}`);
    return token;
  }

  /** The room as the nodes hold it: RoomShowResponse of proto/admin. */
  async room(name) {
    return JSON.parse(await this.cli("room", "show", name, "--json"));
  }
}
