// Pebble, Let's Encrypt's test CA, on loopback, with a DNS server that resolves every name to one address.
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import https from "node:https";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { until } from "./check.mjs";
import { need, start } from "./program.mjs";

const ACME_PORT = 14000;
const MANAGEMENT = "127.0.0.1:15000";
const DNS = "127.0.0.1:18053";
const DNS_MANAGEMENT = "127.0.0.1:18055";

/** Sends a GET request with the options of https.get, and resolves to {status, body}. */
export function get(url, options) {
  return new Promise((resolve, reject) => {
    https
      .get(url, { agent: false, signal: AbortSignal.timeout(5000), ...options }, (res) => text(res).then((body) => resolve({ status: res.statusCode, body }), reject))
      .on("error", reject);
  });
}

/**
 * Starts a CA that validates challenges on port 443 of address, and stops with the act. It resolves to the directory URL,
 * the file that nodes need in SSL_CERT_FILE, and the root of the issued certificates in PEM format. listen is the CA's
 * own address.
 */
export async function pebble(ctx, address, listen = "127.0.0.1", settings = {}) {
  const acme = `${listen}:${ACME_PORT}`;
  need("pebble");
  need("openssl");
  const dir = await mkdtemp(path.join(os.tmpdir(), "maille-pebble-"));
  ctx.undo.push(() => rm(dir, { recursive: true, force: true }));
  const [certificate, privateKey, config] = ["pebble.crt", "pebble.key", "pebble.json"].map((name) => path.join(dir, name));
  await promisify(execFile)("openssl", [
    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=pebble",
    "-addext", `subjectAltName=IP:127.0.0.1,IP:${listen}`, "-out", certificate, "-keyout", privateKey,
  ]);
  await writeFile(config, JSON.stringify({ pebble: { listenAddress: acme, managementListenAddress: MANAGEMENT, certificate, privateKey, tlsPort: 443, ...settings } }));
  start(ctx, "dns", "pebble-challtestsrv", [
    "-dns01", DNS, "-management", DNS_MANAGEMENT, "-defaultIPv4", address, "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "",
  ]);
  start(ctx, "pebble", "pebble", ["-config", config, "-dnsserver", DNS], { PEBBLE_VA_NOSLEEP: "1" });
  const ca = await readFile(certificate);
  let root;
  await until("Pebble and its DNS server are ready", 30, () =>
    Promise.all([get(`https://${MANAGEMENT}/roots/0`, { ca }), fetch(`http://${DNS_MANAGEMENT}/`)]).then(([answer]) => {
      root = answer.body;
      return true;
    }, String));
  return { url: `https://${acme}/dir`, trust: certificate, root };
}
