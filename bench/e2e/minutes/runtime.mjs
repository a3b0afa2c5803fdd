// Finds the language model's runtime among the processes that a node has started.
import { readFile, readdir } from "node:fs/promises";

/**
 * @param {number | string} pid
 * @returns {Promise<{pid: number, name: string, parent: number} | undefined>} unless the process has ended
 */
export async function processOf(pid) {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  const [, name, state, parent] = stat.match(/\((.*)\) (\S) (\d+)/s) ?? [];
  return state && state !== "Z" ? { pid: Number(pid), name, parent: Number(parent) } : undefined;
}

/**
 * @param {number} node its process ID
 * @returns {Promise<number[]>} the IDs of its children that are llama-server
 */
export async function runtimesOf(node) {
  const all = await Promise.all((await readdir("/proc")).filter(Number).map(processOf));
  return all.filter((p) => p?.parent === node && p.name === "llama-server").map(({ pid }) => pid);
}
