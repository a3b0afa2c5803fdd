// An emulated link between two nodes. Each node advertises a loopback address on which this process listens, so no root
// is needed. Only the link's port is impaired: Raft and gossip are not under test.
import { Link } from "./link.mjs";

const REGIONS = ["paris", "reunion"];
const PORTS = { signal: 8880, ice_tcp: 8881, media_udp: 8882, link: 8883, cluster: 8884, gossip: 8946 };
const ADMIN_PORT = 8789;
let clusters = 0;

/**
 * Opens the relays between two nodes.
 * @param {{undo: Function[]}} ctx
 * @param {Link} link its up leads from the first node to the second
 * @returns {Promise<import("../lib/deployment.mjs").Options>} for nodes that use them
 */
export async function relayBetweenNodes(ctx, link) {
  const subnet = `127.1.${clusters++ % 256}`;
  const bound = (region) => `${subnet}.${1 + REGIONS.indexOf(region)}`;
  const advertised = (region) => `${subnet}.${11 + REGIONS.indexOf(region)}`;
  const clean = new Link(0);
  const reversed = Object.assign(new Link(0), { up: link.down, down: link.up });
  ctx.undo.push(() => clean.close(), () => reversed.close());
  for (const region of REGIONS) {
    const route = (port) => [bound(region), port, { address: advertised(region), port }];
    await (region === REGIONS[0] ? reversed : link).relay(...route(PORTS.link));
    for (const port of [PORTS.gossip, PORTS.media_udp]) await clean.relay(...route(port));
    for (const port of [PORTS.gossip, PORTS.cluster]) await clean.proxy(...route(port));
  }
  const settings = ({ region }) => ({
    bind: bound(region),
    advertise: advertised(region),
    ports: PORTS,
    admin: `${bound(region)}:${ADMIN_PORT}`,
    seeds: REGIONS.filter((r) => r !== region).map((r) => `${advertised(r)}:${PORTS.gossip}`),
  });
  return { regions: REGIONS, settings };
}
