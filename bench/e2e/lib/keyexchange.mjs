// The DTLS version and key exchange of a room's sessions. Browsers report only the version, so the group comes from the
// nodes.
import { assert } from "./check.mjs";
import { cli } from "./cli.mjs";

const HYBRID = "DTLS 1.3, X25519MLKEM768";

/**
 * @typedef {{binary: string, room: string}} Context
 * @typedef {{identity: string, dtls_version?: string, key_exchange?: string}} Participant
 */

/**
 * Returns the result of each participant's handshake, such as "DTLS 1.2, X25519".
 * @param {Context} ctx
 * @param {string} [admin] the URL of a node's admin port, if it is not the default
 * @returns {Promise<Record<string, string>>} by identity
 */
export async function keyExchanges(ctx, admin) {
  const printed = await cli(ctx.binary, "room", "show", ctx.room, "--json", ...(admin ? ["--admin", new URL(admin).host] : []));
  /** @type {{nodes: {participants?: Participant[]}[]}} */
  const { nodes } = JSON.parse(printed);
  return Object.fromEntries(nodes.flatMap((n) => n.participants ?? []).map((p) => [p.identity, `DTLS ${p.dtls_version}, ${p.key_exchange}`]));
}

/**
 * Asserts that the media keys of the given participants are post-quantum.
 * @param {Context} ctx
 * @param {{name: string}[]} people
 * @param {string} [admin] as for keyExchanges
 * @returns {Promise<void>}
 */
export async function assertHybrid(ctx, people, admin) {
  const reported = await keyExchanges(ctx, admin);
  for (const { name } of people) assert(reported[name] === HYBRID, `${name} has ${reported[name]}, not ${HYBRID}`);
}
