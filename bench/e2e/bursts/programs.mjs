// The Python participants of a burst: two clients with the newest SDK, and an agent with the one that livekit-agents
// pins. They share the nodes and the faults with the browsers, but have their own room, because the browsers' actions
// include moves and deletions.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../lib/check.mjs";
import { start } from "../lib/program.mjs";
import { python } from "../lib/sdks.mjs";
import { file } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { stalled, violations } from "./programcheck.mjs";
import { AGENT, PROGRAMS, REGIONS } from "./schedule.mjs";

const RELEASES = { "client.py": "newest", "worker.py": "agents" };
// Longer than the timeout of an RPC, and than a session's.
const SETTLE_TIMEOUT_MS = 30_000;
const CHECK_INTERVAL_MS = 500;

/**
 * Runs a script of the directory python in the site "bots". The rig emits its events as "program".
 * @param {import("./rig.mjs").Rig} rig
 * @param {string} name of its log
 * @param {string} script
 * @param {string} argument
 * @param {Record<string, string>} [env]
 * @returns {import("node:child_process").ChildProcess}
 */
export function startPython(rig, name, script, argument, env) {
  const interpreter = python(RELEASES[script]);
  const [program, ...args] = rig.network.sites.bots.command(interpreter, file(`bursts/python/${script}`), argument);
  const child = start(rig.ctx, name, program, args, env);
  createInterface(child.stdout).on("line", (line) => line.startsWith('{"at"') && rig.emit("program", JSON.parse(line)));
  return child;
}

export class Programs {
  /** @type {import("./programcheck.mjs").Event[]} */
  events = [];
  #clients = [];
  #since = 0;

  /**
   * @param {import("./rig.mjs").Rig} rig
   * @param {import("./schedule.mjs").Schedule} schedule
   */
  constructor(rig, schedule) {
    Object.assign(this, { rig, schedule, room: `programs-${schedule.seed}` });
  }

  /**
   * Starts the clients, dispatches the agent, and waits until everything flows between them.
   * @returns {Promise<void>}
   */
  async join() {
    const { rig, room } = this;
    for (const [identity, options] of Object.entries(PROGRAMS)) {
      const [{ region, entry }, { frontend, url }] = [this.schedule.programs[identity], rig.programs[identity]];
      frontend.entry = entry;
      if (identity === AGENT) continue;
      const join = { ...options, room, identity, url: `${url}?region=${region}`,
        token: token(room, identity, {}, rig.deployment.key) };
      this.#clients.push(startPython(rig, `${this.schedule.seed}-${identity}`, "client.py", JSON.stringify(join)));
    }
    await until("a Python client has joined", 10, () => this.events.length > 0);
    await rig.api(REGIONS[0], "CreateDispatch", { room, agent_name: "bursts" });
    await this.flowing();
    this.#since = Date.now();
  }

  /**
   * Waits until each participant has received something new of every type from each other one.
   * @param {string[]} [types]
   * @returns {Promise<void>}
   */
  flowing(types) {
    const since = Date.now();
    return until("everything flows between the Python participants", 7,
      () => stalled(this.events, since, types).join("\n") || true);
  }

  /**
   * Waits until the participants have recovered and their traffic has arrived. Call it once the faults have healed.
   * @param {number[]} crashes the times at which a node was killed, in order
   * @returns {Promise<string[]>} the violations
   */
  async check(crashes) {
    const healed = Date.now();
    const period = { since: this.#since, until: healed, crashes };
    for (; ; await sleep(CHECK_INTERVAL_MS)) {
      const found = [...stalled(this.events, healed), ...violations(this.events, period, this.schedule.severity)];
      if (found.length === 0 || Date.now() > healed + SETTLE_TIMEOUT_MS) return found;
    }
  }

  /**
   * Stops the clients and saves the events. The agent's job ends with the room.
   * @returns {Promise<void>}
   */
  async stop() {
    await Promise.all(this.#clients.map((child) => (child.kill("SIGKILL"), child.ended)));
    const lines = this.events.map((event) => `${JSON.stringify({ time: new Date(event.at), ...event })}\n`);
    await writeFile(path.join(this.rig.out, `${this.schedule.seed}-programs.jsonl`), lines.join(""));
  }
}
