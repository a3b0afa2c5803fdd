// The server under test: maille or livekit-server started from a binary, or one that already runs.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { openSync } from "node:fs";
import path from "node:path";
import { until } from "../lib/check.mjs";

/** @typedef {{url: string, key: {name: string, secret: string}, stop: () => Promise<unknown>}} Server */

async function launch(binary, args, out, url, readyPath, key) {
  const log = openSync(path.join(out, "server.log"), "w");
  const child = spawn(binary, args, { stdio: ["ignore", log, log] });
  process.on("exit", () => child.kill("SIGKILL"));
  await once(child, "spawn");
  const ended = once(child, "exit");
  await until(`${binary} is ready (see ${out}/server.log)`, 30, () => fetch(url.replace("ws", "http") + readyPath).then((r) => r.ok, String));
  return { url, key, stop: () => (child.kill("SIGKILL"), ended) };
}

/**
 * @param {{maille?: string, livekit?: string, url?: string, key?: string, secret?: string, out: string}} options
 * @returns {Promise<Server>}
 */
export async function startServer({ maille, livekit, url, key, secret, out }) {
  if (url) return { url, key: { name: key, secret }, stop: async () => {} };
  if (!livekit) return launch(maille, ["dev", "--regions", "paris"], out, "ws://127.0.0.1:7880", "/readyz", { name: "devkey", secret: "secret" });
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
  return launch(livekit, ["--config-body", JSON.stringify(config)], out, "ws://127.0.0.1:7980", "/", own);
}
