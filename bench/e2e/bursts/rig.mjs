// What all bursts share: three node processes on the emulated network, a load balancer, a webhook receiver, the
// browser tabs, an agent worker and the history checker.
import { execFile } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import { Balancer, Frontend } from "../lib/balancer.mjs";
import { open } from "../lib/browser.mjs";
import { until } from "../lib/check.mjs";
import { cli } from "../lib/cli.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { file } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { startPython } from "./programs.mjs";
import { AGENT, IDENTITIES, PROGRAMS, REGIONS } from "./schedule.mjs";
import { User } from "./user.mjs";

const run = promisify(execFile);
// The default of LiveKit's server SDKs.
const CALL_TIMEOUT_MS = 10_000;
// Clients lose no packets: the checker expects a message to reach two nodes within 250 ms, less than SCTP's RTO.
const pathOf = (_region, other) => (REGIONS.includes(other) ? { rtt: 10, jitter: 2, loss: 0.005, burst: 2 } : { rtt: 20, jitter: 2 });

/** Emits "page" and "webhook" with an event of the history, and "program" with one of a Python participant. */
export class Rig extends EventEmitter {
  /** @type {Record<string, User>} */
  users = {};
  /** @type {Record<string, {frontend: Frontend, url: string}>} */
  programs = {};
  /** The nodes whose process a fault affects. */
  faulty = new Set();
  /** The number of faults that cut each direction. */
  cuts = {};
  #worker;

  /**
   * @param {object} ctx an act's context
   * @param {string} firstBinary runs the nodes until they are upgraded to ctx.binary
   * @returns {Promise<void>}
   */
  async start(ctx, firstBinary) {
    Object.assign(this, { ctx, binary: ctx.binary, out: ctx.out, checker: path.join(ctx.out, "checkhistory") });
    await run("go", ["build", "-o", this.checker, "."], { cwd: file("../robustness/checkhistory") });
    const receiver = createServer((request, response) => this.#receiveWebhook(request).then(() => response.end(), () => response.destroy()));
    await once(receiver.listen(0, "127.0.0.1").unref(), "listening");
    const settings = async ({ network, region }) => ({
      webhook: { urls: [`http://127.0.0.1:${await network.serve(region, receiver.address().port)}/`] },
      capacity: { overload: "serve" },
      room: { loudest: 0 },
      drain_s: 2,
    });
    const deployment = await Deployment.start({ ...ctx, binary: firstBinary }, { regions: REGIONS, pathOf, settings });
    Object.assign(this, { network: deployment.network, deployment, balancer: new Balancer(REGIONS.map((region) => deployment.nodes[region])) });
    ctx.undo.push(() => this.balancer.close());
    for (const identity of IDENTITIES) {
      const { page } = await open(await deployment.chromium(), identity, deployment.testPage, deployment.out, { watch: false });
      const { frontend, url } = await this.#addFrontend();
      this.users[identity] = new User(page, frontend, url, (event) => this.emit("page", event));
    }
    for (const identity of Object.keys(PROGRAMS)) {
      this.programs[identity] = await this.#addFrontend({ redispatch: true });
    }
  }

  /**
   * Starts the agent's worker, or replaces it.
   * @param {string} name of its log
   * @returns {Promise<void>}
   */
  async startWorker(name) {
    this.#worker?.kill("SIGKILL");
    await this.#worker?.ended;
    const { key } = this.deployment;
    const env = { LIVEKIT_URL: this.programs[AGENT].url, LIVEKIT_API_KEY: key.name, LIVEKIT_API_SECRET: key.secret };
    const worker = this.#worker = startPython(this, name, "worker.py", "start", env);
    await until("the agent worker has registered", 20,
      () => worker.printed.includes("registered worker") || worker.printed);
  }

  async #addFrontend({ redispatch = false } = {}) {
    const frontend = new Frontend();
    // Any site can lend its address to the balancer, because no fault cuts a client's path.
    const port = await this.network.serve(REGIONS[0], await frontend.listen(this.balancer, redispatch));
    return { frontend, url: `ws://${this.network.sites[REGIONS[0]].ipv4}:${port}` };
  }

  async #receiveWebhook(request) {
    const { event: name, id, room, participant: p, track } = await json(request);
    this.emit("webhook", { kind: "webhook", name, id, room: room?.name, roomSid: room?.sid, identity: p?.identity, sid: p?.sid, track: track?.sid, reason: p?.disconnectReason });
  }

  /**
   * Runs a command against a node's admin port.
   * @param {string} node
   * @param {...string} args
   * @returns {Promise<string>}
   */
  cli(node, ...args) {
    const [program, ...command] = this.network.sites[node].command(this.binary, ...args);
    return cli(program, ...command);
  }

  /**
   * Calls a method of a node's server API, and rejects unless it is acknowledged.
   * @param {string} node
   * @param {string} method
   * @param {object} request
   * @returns {Promise<object>}
   */
  async api(node, method, request) {
    const grants = { roomAdmin: true, roomCreate: true, roomList: true, destinationRoom: request.destination_room };
    const credential = token(request.room, "backend", { grants, sip: { admin: true } }, this.deployment.key);
    const service =
      method.includes("SIP") ? "SIP" : method.includes("Dispatch") ? "AgentDispatchService" : "RoomService";
    const response = await fetch(`${this.deployment.nodes[node].http}/twirp/livekit.${service}/${method}`, {
      method: "POST",
      headers: { "content-type": "application/json", authorization: `Bearer ${credential}` },
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    if (!response.ok) throw new Error(`HTTP ${response.status}: ${await response.text()}`);
    return response.json();
  }

  /**
   * Waits until every node is ready, and the cluster tolerates the loss of one.
   * @returns {Promise<void>}
   */
  async healthy() {
    await this.deployment.ready(REGIONS, 10);
    await until("the cluster tolerates a failure", 10, async () => {
      const status = await this.cli(REGIONS[0], "status");
      return status.includes("restart: safe") || status;
    });
  }

  /**
   * @param {string} history the path of a file of events
   * @returns {Promise<{violations: string[], counts: string}>}
   */
  async check(history) {
    const { stdout, stderr } = await run(this.checker, [history]).catch((err) => (err.stdout ? err : Promise.reject(err)));
    return { violations: stdout.split("\n").filter(Boolean), counts: stderr };
  }
}
