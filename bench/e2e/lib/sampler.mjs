// The worker thread of starvation.mjs: samples Linux's CPU accounting. proc(5) describes the fields.
import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort } from "node:worker_threads";

const SAMPLE_INTERVAL_MS = 500;
// The process flag of kernel threads, which mostly handle the tests' packets and files.
const PF_KTHREAD = 0x200000;
// Processes with this scheduling policy only get CPU time that would otherwise be idle.
const SCHED_IDLE = 5;

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/** Returns "" for a process that has exited or a counter that this kernel lacks. */
function read(file) {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

/** Returns the time for which this process's cgroup (v2 or v1) was throttled, summed over all CPUs. */
function throttledMs() {
  const groups = read("/proc/self/cgroup");
  const stat = (root, pattern) => read(`${root}${pattern.exec(groups)?.[1]}/cpu.stat`) || read(`${root}/cpu.stat`);
  const microseconds = /throttled_usec (\d+)/.exec(stat("/sys/fs/cgroup", /^0::(.*)/m))?.[1] ?? 0;
  const nanoseconds = /throttled_time (\d+)/.exec(stat("/sys/fs/cgroup/cpu", /\bcpu\b[^:]*:(.*)/))?.[1] ?? 0;
  return microseconds / 1e3 + nanoseconds / 1e6;
}

/** Returns the time that this thread has spent on a CPU or waiting for one, which the tests' own load prolongs. */
const runnableMs = () => sum(read("/proc/thread-self/schedstat").split(" ", 2).map(Number)) / 1e6;

/** Returns the user processes that compete for CPU time, by PID. A descendant of this process remains its own after it is orphaned. */
function processes(previous) {
  const all = new Map();
  for (const pid of readdirSync("/proc").map(Number).filter(Boolean)) {
    const stat = read(`/proc/${pid}/stat`);
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ").map(Number);
    if (stat && !(fields[6] & PF_KTHREAD) && fields[38] !== SCHED_IDLE) all.set(pid, { parent: fields[1], ticks: fields[11] + fields[12] });
  }
  const isOwn = (pid) => pid === process.pid || previous?.get(pid)?.own || (all.has(pid) && isOwn(all.get(pid).parent));
  for (const [pid, entry] of all) entry.own = isOwn(pid);
  return all;
}

function counters(previous) {
  const ticks = read("/proc/stat").split(/\s+/, 9).slice(1).map(Number);
  return {
    at: Date.now(), total: sum(ticks), idle: ticks[3] + ticks[4], steal: ticks[7],
    throttledMs: throttledMs(), processes: processes(previous?.processes),
  };
}

for (let before = counters(); ; ) {
  const asleepMs = () => performance.now() - runnableMs();
  const start = asleepMs();
  await sleep(SAMPLE_INTERVAL_MS);
  const stallMs = Math.max(0, asleepMs() - start - SAMPLE_INTERVAL_MS);
  const now = counters(before);
  const delta = (name) => now[name] - before[name];
  const foreign = sum([...now.processes].map(([pid, p]) => (p.own ? 0 : p.ticks - (before.processes.get(pid)?.ticks ?? 0))));
  const total = Math.max(1, delta("total"));
  parentPort.postMessage({
    at: now.at, ms: delta("at"), stallMs, steal: delta("steal") / total, idle: delta("idle") / total, foreign: foreign / total,
    throttled: delta("throttledMs") / delta("at") / availableParallelism(),
  });
  before = now;
}
