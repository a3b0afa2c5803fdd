// The server under test: maille or livekit-server started from a binary, or one that already runs.
import { randomBytes } from "node:crypto";
import path from "node:path";
import { unwind } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { NodeProcess } from "../lib/nodeprocess.mjs";

/** @typedef {{url: string, key: {name: string, secret: string}, stop: () => Promise<unknown>}} Server */

/**
 * @param {{maille?: string, livekit?: string, url?: string, key?: string, secret?: string, out: string}} options
 * @returns {Promise<Server>}
 */
export async function startServer({ maille, livekit, url, key, secret, out }) {
  if (url) return { url, key: { name: key, secret }, stop: async () => {} };
  if (!livekit) {
    const ctx = { binary: maille, out, room: "server", undo: [] };
    const deployment = await Deployment.start(ctx, { dev: [], regions: ["paris"], kill: true });
    return { url: deployment.nodes.paris.ws, key: deployment.key, stop: () => unwind(ctx.undo) };
  }
  const own = { name: "weak", secret: randomBytes(24).toString("hex") };
  const config = {
    port: 7980,
    bind_addresses: ["127.0.0.1"],
    keys: { [own.name]: own.secret },
    rtc: {
      node_ip: "127.0.0.1", udp_port: 7982, tcp_port: 7981, use_external_ip: false, enable_loopback_candidate: true, stun_servers: ["127.0.0.1:7982"],
      ips: { includes: ["127.0.0.1/32"] }, // every address that it listens on is advertised as node_ip
    },
  };
  const child = new NodeProcess([livekit, "--config-body", JSON.stringify(config)], path.join(out, "server.log"));
  await child.ready(["http://127.0.0.1:7980/"], 30);
  return { url: "ws://127.0.0.1:7980", key: own, stop: () => child.kill("SIGKILL") };
}
