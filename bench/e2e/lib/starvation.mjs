// Decides whether something other than the tests starved the machine. The tests' own load never counts.
import { once } from "node:events";
import { Worker } from "node:worker_threads";

// The shortest timeouts of clients and nodes are a few seconds, so CPU time is averaged over as long.
const WINDOW_MS = 5000;
// The browser cases saturate two cores, and fall behind real time without this share of them.
const LOST_SHARE_LIMIT = 0.25;
// With more idle time than this, other processes took nothing that the tests needed.
const IDLE_SHARE_LIMIT = 0.1;
// Timers on a running machine are late by a few milliseconds, apart from waiting for a CPU.
const STALL_LIMIT_MS = 500;

/**
 * One sampling interval. Shares range from 0 to 1.
 * @typedef {object} Sample
 * @property {number} at its end, in milliseconds since the epoch
 * @property {number} ms its duration
 * @property {number} steal the share of all CPU time that the hypervisor withheld
 * @property {number} throttled the share of all CPU time that a cgroup quota withheld
 * @property {number} foreign the share of all CPU time used by processes that the tests did not start
 * @property {number} idle the share of all CPU time that was unused
 * @property {number} stallMs how long the machine was paused
 */

/**
 * @param {Sample[]} samples in order
 * @param {number} from milliseconds since the epoch; the window before it counts too, because its effects come later
 * @param {number} to milliseconds since the epoch
 * @returns {string | null} the evidence of starvation in that period, if any
 */
export function starvation(samples, from, to) {
  const relevant = samples.filter((s) => s.at > from - WINDOW_MS && s.at - s.ms < to);
  let worst = { total: LOST_SHARE_LIMIT, lost: null };
  for (const { at, stallMs } of relevant) {
    if (stallMs >= STALL_LIMIT_MS) return `the machine stalled for ${Math.round(stallMs)} ms`;
    const recent = relevant.filter((s) => s.at <= at && s.at > at - WINDOW_MS);
    const duration = Math.max(WINDOW_MS, recent.reduce((sum, s) => sum + s.ms, 0));
    const mean = (share) => recent.reduce((sum, s) => sum + share(s) * s.ms, 0) / duration;
    const lost = Object.entries({
      steal: mean((s) => s.steal),
      throttling: mean((s) => s.throttled),
      "other processes": mean((s) => (s.idle < IDLE_SHARE_LIMIT ? s.foreign : 0)),
    });
    const total = lost.reduce((sum, [, share]) => sum + share, 0);
    if (total >= worst.total) worst = { total, lost };
  }
  return worst.lost && `CPU time lost to ${worst.lost.map(([cause, share]) => `${cause} ${Math.round(100 * share)}%`).join(", ")}`;
}

/** Samples the machine until the process exits. Only Linux has the counters, so other systems never count as starved. */
export class StarvationMonitor {
  /** @type {Sample[]} */
  samples = [];
  #worker;

  constructor() {
    if (process.platform !== "linux") return;
    // In a thread of its own, so that a case that blocks the event loop does not look like a stall.
    this.#worker = new Worker(new URL("sampler.mjs", import.meta.url));
    this.#worker.on("message", (sample) => this.samples.push(sample)).unref();
  }

  /**
   * @param {number} from milliseconds since the epoch
   * @returns {Promise<string | null>} the evidence of starvation since then, if any
   */
  async since(from) {
    if (!this.#worker) return null;
    const to = Date.now();
    this.#worker.ref();
    while (!(this.samples.at(-1)?.at >= to)) await once(this.#worker, "message");
    this.#worker.unref();
    return starvation(this.samples, from, to);
  }
}
