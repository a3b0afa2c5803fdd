// A desktop runs audio threads at real-time priority. Without that, playback stalls on a busy machine, the jitter buffers
// fill up, and Chromium's lip sync oscillates for a minute.
import { readdir, readFile } from "node:fs/promises";
import os from "node:os";

const AUDIO_THREAD = /Audio|GraphRunner|threaded-ml|null-sink|pulseaudio/;

/**
 * Raises the priority of the audio threads in a process and its descendants. It needs root.
 * @param {number | string} pid
 * @returns {Promise<number>} the number of those threads
 */
export async function prioritiseAudio(pid = process.pid) {
  let count = 0;
  for (const thread of await readdir(`/proc/${pid}/task`).catch(() => [])) {
    const read = (/** @type {string} */ name) => readFile(`/proc/${pid}/task/${thread}/${name}`, "utf8");
    try {
      for (const child of (await read("children")).match(/\d+/g) ?? []) count += await prioritiseAudio(child);
      if (!AUDIO_THREAD.test(await read("comm"))) continue;
      os.setPriority(Number(thread), os.constants.priority.PRIORITY_HIGHEST);
      count++;
    } catch {
      // The thread has ended.
    }
  }
  return count;
}
