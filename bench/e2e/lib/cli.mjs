// Runs maille's commands. Without --admin, they reach the first node on loopback.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Failure } from "./check.mjs";

/**
 * @param {string} binary
 * @param {...string} args
 * @returns {Promise<string>} what the command prints
 */
export async function cli(binary, ...args) {
  try {
    const { stdout } = await promisify(execFile)(binary, args, { timeout: 10_000, maxBuffer: 16 << 20 });
    return stdout;
  } catch (err) {
    throw new Failure(`maille ${args.join(" ")}: ${err.message}\n${err.stderr ?? ""}`);
  }
}

/**
 * @param {{binary: string, room: string}} ctx the act's context
 * @returns {Promise<object>} the act's room as the nodes hold it: RoomShowResponse of proto/admin
 */
export const showRoom = async ({ binary, room }) => JSON.parse(await cli(binary, "room", "show", room, "--json"));
