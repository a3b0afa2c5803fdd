// Three nodes share one host name. Its DNS records list all three throughout, and the browser uses no load balancer.
import { once } from "node:events";
import tls from "node:tls";
import { launch } from "../lib/browser.mjs";
import { assert, until } from "../lib/check.mjs";
import { pebble } from "../lib/pebble.mjs";
import { GATEWAY, LAN } from "./lan.mjs";
import { assertNobodyDropped, enter, mediaFlows } from "./meeting.mjs";

const DOMAIN = "meet.maille.test";
const PEOPLE = { ada: "paris", blaise: "lyon", cleo: "brest" };
// Nodes renew after two thirds of this time.
const VALIDITY_S = 42;

/** Resolves to the serial number of a machine's certificate, after verifying it. */
async function serial(ctx, machine) {
  const socket = tls.connect({ host: machine.address, port: 443, servername: DOMAIN, ca: ctx.ca.root });
  try {
    await once(socket, "secureConnect");
    return socket.getPeerCertificate().serialNumber;
  } finally {
    socket.destroy();
  }
}

/** Waits until all nodes serve the same new certificate. */
async function nextCertificate(ctx) {
  let serials;
  await until("all nodes serve one new certificate", VALIDITY_S / 4, async () => {
    serials = await Promise.all(ctx.lan.running.map((m) => serial(ctx, m)));
    return (new Set(serials).size === 1 && !ctx.serials.includes(serials[0])) || serials;
  });
  ctx.serials.push(serials[0]);
  const orders = ctx.lan.machines.flatMap((m) => m.child.printed.match(/ordering a TLS certificate|failed to obtain/g) ?? []);
  assert(orders.length === ctx.serials.length, `${ctx.serials.length} certificates took: ${orders}`);
}

async function obtain(ctx) {
  const lan = (ctx.lan = await LAN.open(ctx));
  // Pebble connects three times for one validation, but only to the first address. This way it reaches every node.
  await lan.forward(443, () => lan.running);
  ctx.ca = await pebble(ctx, GATEWAY, GATEWAY, { certificateValidityPeriod: VALIDITY_S });
  const settings = { seeds: [`${DOMAIN}:7946`], https: { domain: DOMAIN, acme_url: ctx.ca.url } };
  for (const region of Object.values(PEOPLE)) (await lan.addMachine()).start(await lan.image(region, settings), { SSL_CERT_FILE: ctx.ca.trust });
  await lan.resolve(DOMAIN, lan.machines);
  await lan.settled(3);
  ctx.serials = [];
  await nextCertificate(ctx);
  const { problems } = await lan.machines[0].status();
  assert(!problems.some((p) => /point of entry|TLS/.test(p.text)), JSON.stringify(problems));
}

/** Runs in the page. The candidate's type is prflx if the media node sees the address of another node. */
async function relayProtocol(client) {
  const stats = await client.room.engine.pcManager.publisher.getStats();
  const { selectedCandidatePairId } = [...stats.values()].find((s) => s.type === "transport");
  return stats.get(stats.get(selectedCandidatePairId).localCandidateId).relayProtocol;
}

/** Both participants reach the same TURN server, so at least one of them is relayed to another node. */
async function relay(ctx) {
  // Chromium has no option to add a root certificate. nextCertificate verifies the chain.
  ctx.browser = await launch({ more: ["--ignore-certificate-errors"] });
  ctx.undo.push(() => ctx.browser.close());
  const people = await Promise.all(Object.entries({ ines: "lyon", jules: "brest" }).map(([name, region]) =>
    enter(ctx, "relayed", name, `wss://${DOMAIN}?region=${region}`, { rtcConfig: { iceTransportPolicy: "relay" } })));
  assert(people[0].joined.server.region !== people[1].joined.server.region, "both participants are on one node");
  await mediaFlows(people);
  for (const person of people) {
    const protocol = await person.do(5, relayProtocol);
    assert(protocol === "tls", `${person.name} is relayed over ${protocol}`);
    await person.close();
    delete ctx.people[person.name];
  }
}

async function renew(ctx) {
  const people = await Promise.all(Object.entries(PEOPLE).map(([name, region]) => enter(ctx, ctx.room, name, `wss://${DOMAIN}?region=${region}`)));
  await nextCertificate(ctx);
  await mediaFlows(people);
}

async function lose(ctx, region) {
  const machine = ctx.lan.machines.find((m) => m.region === region);
  await machine.stop("SIGKILL");
  const people = Object.values(ctx.people);
  await mediaFlows(people);
  await until("all participants are connected", 10, async () => (await Promise.all(people.map((p) => p.do(5, (c) => c.room.state)))).every((s) => s === "connected"));
  await assertNobodyDropped(people);
  machine.start();
  await ctx.lan.settled(3);
  await until("the restarted node serves a valid certificate", 5, () => serial(ctx, machine).then(Boolean));
}

export default {
  cases: [
    { name: "three nodes obtain one certificate", seconds: 30, vital: true, run: obtain },
    { name: "TURN on the shared name reaches the other nodes", seconds: 30, allow: { tcp: ["ines", "jules"] }, run: relay },
    { name: "one order renews the certificate on all nodes during a meeting", seconds: 30, vital: true, run: renew },
    ...Object.values(PEOPLE).map((region) => ({
      name: `the meeting survives the loss of ${region}`, seconds: 30, vital: true, allow: { reconnects: Object.keys(PEOPLE) }, run: (ctx) => lose(ctx, region),
    })),
  ],
};
