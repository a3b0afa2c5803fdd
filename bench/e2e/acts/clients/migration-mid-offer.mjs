// A client with two peer connections migrates while it is still answering an offer that added m-lines. This happens
// during a drain, because each participant who moves causes an offer to the others.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";

/**
 * Makes the client migrate when the next offer arrives, and apply that offer once it has sent its state to the new node.
 * It unsubscribes first, because the new node would otherwise happen to add the same m-lines.
 */
const migrateAtNextOffer = (c) => {
  const pc = c.room.engine.pcManager.subscriber.pc;
  window.fingerprint = /a=fingerprint:.*/.exec(pc.remoteDescription.sdp)[0];
  pc.setRemoteDescription = async (offer) => {
    delete pc.setRemoteDescription;
    c.room.remoteParticipants.get("ada").trackPublications.forEach((t) => t.setSubscribed(false));
    const resumed = new Promise((resolve) => c.room.engine.once("signalResumed", resolve));
    await c.room.simulateScenario("migration");
    await resumed;
    return pc.setRemoteDescription(offer);
  };
};

async function migrate(ctx) {
  const amy = (ctx.people.amy = await Person.enter(ctx, ctx.room, { name: "amy", url: nodes.paris.ws, v0: true }));
  const sid = () => amy.do(5, (c) => c.room.localParticipant.sid);
  const before = await sid();
  await amy.do(5, migrateAtNextOffer);
  ctx.people.ada = await Person.enter(ctx, ctx.room, { name: "ada", url: nodes.paris.ws });
  await until("amy has migrated", 25, async () => (await amy.seen({ type: "reconnected" })).length > 0);
  await until("amy has accepted an offer from the new node", 25, () => amy.do(5, (c) => c.room.engine.pcManager?.subscriber.getRemoteDescription()?.sdp.includes(window.fingerprint) === false));
  await amy.do(5, (c) => c.room.remoteParticipants.get("ada").trackPublications.forEach((t) => t.setSubscribed(true)));
  await until("amy decodes ada's camera", 25, async () => ((await amy.received())["ada/camera"]?.frames ?? 0) > 5);
  assert((await sid()) === before, "amy rejoined instead of resuming");
}

export default [{ name: "a client migrates before it has answered an offer", seconds: 80, run: migrate, allow: { reconnects: ["amy"] } }];
