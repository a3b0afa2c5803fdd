// A server's process and its log. Deployment starts each of maille's with it.
import { spawn } from "node:child_process";
import { createWriteStream } from "node:fs";
import { Hopeless, until } from "./check.mjs";
import { standing } from "./standing.mjs";

const STOP_TIMEOUT_MS = 10_000;
/** How long a process gets to print its goroutines. */
const DUMP_TIMEOUT_MS = 3000;
/** The most output that is kept in memory, in characters. The log file has all of it. */
const OUTPUT_LIMIT = 1 << 20;

/** @type {Set<NodeProcess>} */
const running = new Set();
process.on("exit", () => running.forEach((node) => node.kill("SIGKILL")));

export class NodeProcess {
  /** The end of its output. */
  printed = "";
  /** @type {{code?: number | null, signal?: string | null, error?: string} | null} */
  exited = null;
  #child;

  /**
   * Starts a process, which ends with this one at the latest. The standing checks read its log.
   * @param {string[]} command
   * @param {string} logFile its output is appended there
   * @param {Record<string, string>} [env] further environment variables
   */
  constructor([program, ...args], logFile, env = {}) {
    this.logFile = logFile;
    standing.watchLog(logFile);
    const log = createWriteStream(logFile, { flags: "a" });
    const options = { stdio: ["ignore", "pipe", "pipe"], env: { ...process.env, NO_COLOR: "1", ...env } };
    this.#child = spawn(program, args.map(String), options);
    this.pid = this.#child.pid;
    running.add(this);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.on("data", (chunk) => {
        log.write(chunk);
        this.printed = (this.printed + chunk).slice(-OUTPUT_LIMIT);
      });
    }
    this.#child.once("close", () => log.end());
    /** @type {Promise<NonNullable<NodeProcess["exited"]>>} */
    this.ended = new Promise((resolve) => {
      this.#child.once("error", (err) => resolve({ error: String(err) }));
      this.#child.once("exit", (code, signal) => resolve({ code, signal }));
    }).then((how) => {
      running.delete(this);
      this.exited = how;
      return how;
    });
  }

  /**
   * Waits until every URL answers with 200. It gives up if the process ends.
   * @param {string[]} urls
   * @param {number} seconds
   */
  async ready(urls, seconds) {
    const ask = (url) => fetch(url, { signal: AbortSignal.timeout(2000) }).then((res) => res.status, String);
    await until(`${urls.join(", ")} answers with 200`, seconds, async () => {
      if (this.exited) throw new Hopeless(`the server ended with ${JSON.stringify(this.exited)}: see ${this.logFile}`);
      const answers = await Promise.all(urls.map(ask));
      return answers.every((status) => status === 200) || answers;
    });
  }

  /**
   * @param {NodeJS.Signals} signal
   * @returns {NodeProcess["ended"]}
   */
  kill(signal) {
    this.#child.kill(signal);
    return this.ended;
  }

  /** Asks the process to end. One that does not writes its goroutines to the log. */
  async stop() {
    const timers = [
      setTimeout(() => this.kill("SIGQUIT"), STOP_TIMEOUT_MS),
      setTimeout(() => this.kill("SIGKILL"), STOP_TIMEOUT_MS + DUMP_TIMEOUT_MS),
    ];
    const how = await this.kill("SIGTERM");
    timers.forEach(clearTimeout);
    return how;
  }
}
