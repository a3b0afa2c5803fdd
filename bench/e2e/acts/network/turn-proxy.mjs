// Firefox relays through deploy/proxy/haproxy-turn.cfg, which terminates TLS and forwards to 127.0.0.1.
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import net from "node:net";
import path from "node:path";
import { interfaceAddress } from "../../lib/addresses.mjs";
import { launchFirefox } from "../../lib/browser.mjs";
import { assert, Skip, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need, start } from "../../lib/program.mjs";
import { file } from "../../lib/site.mjs";
import { framesFlow } from "./https-acme.mjs";

async function startProxy(ctx, { dir, address }, proxyProtocol) {
  const [pem, config] = ["proxy.pem", "haproxy.cfg"].map((name) => path.join(dir, name));
  await writeFile(pem, await Promise.all(["node.crt", "node.key"].map((name) => readFile(path.join(dir, "paris/certs", name)))));
  const example = await readFile(file("../../deploy/proxy/haproxy-turn.cfg"), "utf8");
  const text = example.replace(":::443 v4v6", `${address}:443`).replace("/etc/haproxy/maille.pem", pem);
  await writeFile(config, proxyProtocol ? text : text.replaceAll("send-proxy-v2", ""));
  const proxy = start(ctx, "haproxy", "haproxy", ["-n", 100, "-f", config]);
  await until("HAProxy listens", 10, () => {
    const socket = net.connect(443, address);
    return once(socket, "connect").then(() => true, () => proxy.printed).finally(() => socket.destroy());
  });
}

async function relay(ctx, proxyProtocol) {
  need("haproxy");
  if (process.getuid() !== 0) throw new Skip("needs root to listen on port 443");
  const address = interfaceAddress();
  const deployment = await Deployment.start(ctx, {
    address,
    regions: ["paris"],
    settings: () => ({
      bind: "0.0.0.0", drain_s: 1, turn: { tls_port: 5349, domain: "turn.maille.test", external_tls: true },
      trusted_proxies: "127.0.0.1", ...(proxyProtocol && { proxy_protocol: "turn.tls_port" }),
    }),
  });
  await startProxy(ctx, deployment, proxyProtocol);
  // With its default of ice.loopback, Firefox rejects a TURN response that reports a loopback address.
  const prefs = { "media.peerconnection.ice.loopback": false, "network.dns.forceResolve": address };
  const browser = await launchFirefox({ acceptInsecureCerts: true, prefs });
  ctx.undo.push(() => browser.close());

  const enter = async (who, options) =>
    (ctx.people[who.name] = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, { url: deployment.nodes.paris.ws, ...who }, options));
  const direct = await enter({ name: "chloe" });
  const relayed = await enter({ name: "fanny", browser }, { connect: { rtcConfig: { iceTransportPolicy: "relay" } } });
  await framesFlow([direct, relayed]);
  const transports = await relayed.ask(5, "transports");
  assert(transports.length > 0 && transports.every((t) => t.relay === "tls"), `Firefox is not relayed over TLS: ${JSON.stringify(transports)}`);
}

export default [false, true].map((proxyProtocol) => ({
  name: proxyProtocol ? "turn-proxy-protocol" : "turn-proxy-plain",
  allow: { tcp: ["fanny"] },
  cases: [{ name: "Firefox, relay only, sends and decodes media through HAProxy", seconds: 90, run: (ctx) => relay(ctx, proxyProtocol) }],
}));
