// The node that has the whole meeting hangs. Gossip drops it before livekit-client notices, and the clients then resume on both
// other nodes, one of which is the room's standby.
import { Balancer, Frontend } from "../../lib/balancer.mjs";
import { assert, until } from "../../lib/check.mjs";
import { all, Deployment } from "../../lib/deployment.mjs";
import { others } from "../../lib/people.mjs";

const [VICTIM, ...SURVIVORS] = ["lyon", "paris", "marseille"];
const REGIONS = [VICTIM, ...SURVIVORS];
/** @type {Record<string, "1pc" | "2pc">} */
const CLIENTS = { ada: "1pc", blaise: "1pc", cleo: "2pc", denis: "2pc" };
const pathOf = (_region, other) => ({ rtt: REGIONS.includes(other) ? 10 : 40, jitter: 2 });
// livekit-client notices within 6 s, and waits up to 0.5 s. The rest is for the resume, a keyframe and the microphone's next beep.
const RECOVERY_LIMIT_MS = 12_000;

/**
 * Waits until every participant has decoded new video and audio of every other one.
 * @param {object} ctx the act's context
 * @returns {Promise<void>}
 */
async function everyTrackPlays(ctx) {
  await all(Object.values(ctx.people).map(async (person) => {
    const waiting = new Set(others(ctx, person).flatMap(({ name }) => [`${name}/camera`, `${name}/microphone`]));
    let before = {};
    await until(`${person.name} sees and hears the others`, 4, async () => {
      const now = await person.received();
      for (const track of waiting) {
        if (["frames", "energy"].some((counter) => now[track]?.[counter] > before[track]?.[counter])) waiting.delete(track);
      }
      before = now;
      return waiting.size === 0 || `no media from ${[...waiting].join(", ")}`;
    });
  }));
}

/**
 * @param {object} ctx the act's context
 * @returns {Promise<void>}
 */
async function meet(ctx) {
  const deployment = (ctx.deployment = await Deployment.start(ctx, { regions: REGIONS, pathOf, clientSites: ["chromium"] }));
  const { network } = deployment;
  const balancer = new Balancer(REGIONS.map((region) => deployment.nodes[region]));
  ctx.undo.push(() => balancer.close());
  for (const [i, [name, client]] of Object.entries(CLIENTS).entries()) {
    const frontend = Object.assign(new Frontend(), { entry: VICTIM });
    const next = SURVIVORS[i % SURVIVORS.length];
    const signalling = `ws://${network.sites[next].ipv4}:${await network.serve(next, await frontend.listen(balancer))}`;
    // Two cores encode four cameras and decode twelve.
    const room = { videoCaptureDefaults: { resolution: { width: 320, height: 180 } } };
    const person = await deployment.enter({ name, browser: "chromium", client, region: VICTIM, signalling, room });
    await person.do(5, () => window.LivekitClient.setLogLevel("warn"));
    frontend.entry = next;
  }
  for (const device of ["microphone", "camera"]) await all(Object.values(ctx.people).map((person) => person.ask(15, device, true)));
  await everyTrackPlays(ctx);
}

/**
 * @param {object} ctx the act's context
 * @returns {Promise<void>}
 */
async function hang(ctx) {
  const people = Object.values(ctx.people);
  const since = Date.now();
  ctx.deployment.child(VICTIM).kill("SIGSTOP");
  await all(people.map((person) => until(`${person.name} notices`, 2, async () => (await person.seen({ type: "signal reconnecting" })).length > 0)));
  await everyTrackPlays(ctx);
  const took = Date.now() - since;
  ctx.report.measure("hung node: time until every track plays", took, "ms");
  assert(took <= RECOVERY_LIMIT_MS, `the meeting was interrupted for ${took} ms`);
  await all(people.map((person) => person.reconnected(0)));
  await assertNobodyLeft(ctx);
}

/**
 * @param {object} ctx the act's context
 * @returns {Promise<void>}
 */
async function wake(ctx) {
  const { deployment } = ctx;
  deployment.child(VICTIM).kill("SIGCONT");
  await until("the node has given up its sessions", 4, async () => {
    const metrics = await (await fetch(`${deployment.nodes[VICTIM].admin}/metrics`)).text();
    const count = metrics.match(/^maille_participants_active\b\S* (.+)/m)[1];
    return count === "0" || count;
  });
  await everyTrackPlays(ctx);
  await assertNobodyLeft(ctx);
}

/**
 * @param {object} ctx the act's context
 * @returns {Promise<void>}
 */
async function assertNobodyLeft(ctx) {
  for (const person of Object.values(ctx.people)) {
    const left = await person.seen({ type: "left" });
    assert(left.length === 0, `${person.name} saw ${left.map((event) => event.from).join(", ")} leave`);
  }
}

export default {
  name: "hung-node",
  cases: [
    { name: "four participants meet on one node", seconds: 40, vital: true, run: meet },
    { name: "the node hangs; nobody is shown as having left, and every track plays again", seconds: 20, vital: true, run: hang, allow: { reconnects: Object.keys(CLIENTS) } },
    { name: "the node wakes up without disturbing the meeting", seconds: 20, run: wake },
  ],
};
