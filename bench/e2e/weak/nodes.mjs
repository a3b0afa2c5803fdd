// Two maille nodes with an emulated link between them. Each node advertises a loopback address on which this process
// listens, so no root is needed. Only the link's port is impaired: Raft and gossip are not under test.
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { Served } from "../lib/served.mjs";
import { Link } from "./link.mjs";

const REGIONS = ["paris", "reunion"];
const PORTS = { signal: 8880, ice_tcp: 8881, media_udp: 8882, link: 8883, cluster: 8884, gossip: 8946 };
const ADMIN_PORT = 8789;
let clusters = 0;

/**
 * @param {{maille: string, out: string, link: Link}} options link.up leads from the first node to the second
 * @returns {Promise<{urls: string[], key: {name: string, secret: string}, stop: () => Promise<void>}>}
 */
export async function startNodes({ maille, out, link }) {
  mkdirSync(out, { recursive: true });
  const subnet = `127.1.${clusters++ % 256}`;
  const bound = (region) => `${subnet}.${1 + REGIONS.indexOf(region)}`;
  const advertised = (region) => `${subnet}.${11 + REGIONS.indexOf(region)}`;
  const clean = new Link(0);
  const reversed = Object.assign(new Link(0), { up: link.down, down: link.up });
  const served = new Served(maille, out, "", REGIONS, (region) => ({
    bind: bound(region),
    advertise: advertised(region),
    ports: PORTS,
    admin: `${bound(region)}:${ADMIN_PORT}`,
    seeds: REGIONS.filter((r) => r !== region).map((r) => `${advertised(r)}:${PORTS.gossip}`),
  }));
  for (const region of REGIONS) {
    const route = (port) => [bound(region), port, { address: advertised(region), port }];
    await (region === REGIONS[0] ? reversed : link).relay(...route(PORTS.link));
    for (const port of [PORTS.gossip, PORTS.media_udp]) await clean.relay(...route(port));
    for (const port of [PORTS.gossip, PORTS.cluster]) await clean.proxy(...route(port));
    served.nodes[region] = { http: `http://${bound(region)}:${PORTS.signal}` };
  }
  const stop = async () => {
    for (const { region } of served.children) {
      const metrics = await fetch(`http://${bound(region)}:${ADMIN_PORT}/metrics`).then((r) => r.text(), String);
      writeFileSync(path.join(out, `${region}.metrics`), metrics);
      await served.crash(region);
    }
    await served.stop();
    clean.close();
    reversed.close();
  };
  try {
    await served.start(30);
  } catch (err) {
    await stop();
    throw err;
  }
  return { urls: REGIONS.map((region) => `ws://${bound(region)}:${PORTS.signal}?region=${region}`), key: served.key, stop };
}
