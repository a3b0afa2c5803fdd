// @ts-check
// Requests the round-trip times between the nodes while the network panel is open.
import { links } from "../client/regions.js";

/** In ms. */
const REQUEST_INTERVAL = 5000;

/**
 * @param {import("./callstore.js").CallStore} call
 * @param {Pick<import("../client/session.js").Session, "regions" | "bases">} session
 */
export function followLinks(call, session) {
  let requestedAt = -Infinity;
  call.subscribe(async ({ panel, room, now }) => {
    if (panel !== "network" || now - requestedAt < REQUEST_INTERVAL) return;
    requestedAt = now;
    const rtts = await links(session.regions.find(({ node }) => node === room.self.node)?.url ?? session.bases[0]);
    call.update((state) => { state.links = rtts; });
  });
}
