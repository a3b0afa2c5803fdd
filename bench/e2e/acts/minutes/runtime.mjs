// Finds the speech engine and the language model's runtime among the processes that a node has started.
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

const RUNTIME = "llama-server";

/** @param {number} node its process ID */
async function childrenOf(node) {
  const all = await Promise.all((await readdir("/proc")).filter(Number).map(processOf));
  return all.filter((p) => p !== undefined).filter(({ parent }) => parent === node);
}

/**
 * @param {number} node its process ID
 * @returns {Promise<number[]>} the IDs of its children that are llama-server
 */
export const runtimesOf = async (node) =>
  (await childrenOf(node)).filter(({ name }) => name === RUNTIME).map(({ pid }) => pid);

/**
 * @param {number} node its process ID
 * @returns {Promise<number[]>} the IDs of its other children, which are the speech engine
 */
export const enginesOf = async (node) =>
  (await childrenOf(node)).filter(({ name }) => name !== RUNTIME).map(({ pid }) => pid);

/**
 * @param {number[]} pids
 * @returns {Promise<number>} the sum of their peak resident memory in bytes, which includes mapped files
 */
export async function peakMemoryOf(pids) {
  const statuses = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/status`, "utf8").catch(() => "")));
  return statuses.reduce((sum, status) => sum + 1024 * Number(status.match(/VmHWM:\s*(\d+)/)?.[1] ?? 0), 0);
}
