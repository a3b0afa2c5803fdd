// The soak test runs on one machine what would be eight. These settings keep its programs from delaying each other's
// packets, which would look like congestion. They need root.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import os from "node:os";

// A desktop runs these at real-time priority. Without that, playback stalls on a busy machine, the jitter buffers fill
// up, and Chromium's lip sync oscillates for a minute.
const AUDIO_THREAD = /Audio|GraphRunner|threaded-ml|null-sink|pulseaudio/;
// A packet passes through several of these between its socket and its timestamp. A browser takes their wait for a CPU
// for a queue in the network, and suspends video layers. Firefox abbreviates its names.
const PACKET_THREAD = /WebRTC_W_and_N|Chrome_ChildIOT|Socket Thread|IPC I\/O Child|Backgro.*Pool/;
// Go's monitor thread sleeps for 20 µs at a time, which causes over half of the machine's interrupts.
const TIMER_SLACK_NS = 2e6;

/**
 * Sets the scheduling that all programs inherit from this process. Site.launcher takes the priority from the browsers.
 * @returns {void}
 */
export function prioritiseServers() {
  os.setPriority(os.constants.priority.PRIORITY_HIGH);
  process.env.GOMAXPROCS ??= "1"; // the idle threads of seven Go processes would spin
  writeFileSync("/proc/self/timerslack_ns", String(TIMER_SLACK_NS));
  // A thread that wakes up then does not preempt another, which saves context switches.
  execFileSync("chrt", ["--batch", "--pid", "0", String(process.pid)]);
}

/**
 * Raises the priority of the audio and packet threads in a process and its descendants.
 * @param {number | string} pid
 * @returns {number} the number of those threads
 */
export function prioritiseMediaThreads(pid = process.pid) {
  let count = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const read = (/** @type {string} */ name) => readFileSync(`/proc/${pid}/task/${thread}/${name}`, "utf8");
    try {
      for (const child of read("children").match(/\d+/g) ?? []) count += prioritiseMediaThreads(child);
      const name = read("comm");
      if (!AUDIO_THREAD.test(name) && !PACKET_THREAD.test(name)) continue;
      os.setPriority(Number(thread), os.constants.priority.PRIORITY_HIGHEST);
      count++;
    } catch {
      // The thread or its child has ended.
    }
  }
  return count;
}
