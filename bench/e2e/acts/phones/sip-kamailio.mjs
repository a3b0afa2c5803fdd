// Calls through Kamailio, with baresip behind it. In each meeting, a caller talks with a phone that a node has called.
import { readdir } from "node:fs/promises";
import path from "node:path";
import { RoomServiceClient, SipClient } from "livekit-server-sdk";
import { Baresip } from "../../lib/baresip.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { BILLED_NUMBER, Kamailio, PASSWORD, PORTS } from "../../lib/kamailio.mjs";
import { need } from "../../lib/program.mjs";
import { file } from "../../lib/site.mjs";
import { likeness } from "../../lib/waveform.mjs";

const SIP_PORTS = { paris: 15060, lyon: 15070, marseille: 15080 };
// The values of livekit.SIPTransport.
const TRANSPORTS = { udp: 1, tcp: 2, tls: 3 };
// The number of the line that the nodes register over each transport.
const LINES = { udp: "901", tcp: "902", tls: "903" };
// The nodes' prompts are in English, so only the phones say these.
const [CALLER_SAYS, CALLEE_SAYS] = ["ended", "bye"].map((name) => file(`../../node/sip/prompts/fr/${name}.opus`));
// Another prompt in the same voice has a correlation of up to 0.6.
const MIN_CORRELATION = 0.75;

async function begin(ctx) {
  need("baresip", "baresip-core");
  need("ffmpeg");
  const paris = (offset) => `127.0.0.1:${SIP_PORTS.paris + offset}`;
  ctx.proxy = await Kamailio.open(ctx, { udp: paris(0), tcp: paris(0), tls: paris(1) });
  const trunks = Object.entries(LINES).flatMap(([transport, line]) => [
    { name: transport, addresses: ["127.0.0.1"], numbers: [transport] },
    { name: line, register: {
      registrar: `localhost:${PORTS[transport]}`, transport, username: line, auth_username: "customer", password: PASSWORD,
      expires_s: 30, // too short for Kamailio
    } },
  ]);
  const deployment = (ctx.deployment = await Deployment.start(ctx, {
    regions: Object.keys(SIP_PORTS),
    env: { SSL_CERT_FILE: ctx.proxy.certificate },
    settings: ({ region, certs }) => ({
      drain_s: 5,
      sip: { port: SIP_PORTS[region], tls_port: SIP_PORTS[region] + 1, cert: `${certs}/node.crt`, key: `${certs}/node.key`, media_ports: "20000-23999", trunks },
    }),
  }));
  const api = [deployment.nodes.paris.http, deployment.key.name, deployment.key.secret];
  Object.assign(ctx, { sip: new SipClient(...api), rooms: new RoomServiceClient(...api) });
}

/** Starts a phone that is registered with Kamailio, and sends all its requests there. */
async function openPhone(ctx, number, sentence) {
  const account = `;outbound="sip:127.0.0.1:${PORTS.udp}";auth_pass=${PASSWORD};answermode=auto`;
  const phone = await Baresip.open(ctx, number, { sentence, codec: "PCMA/8000/1", account, regint: 600 });
  await ctx.proxy.logs(`registered ${number} `);
  return Object.assign(phone, { number, sentence });
}

/** Waits until one phone has received what the other says. */
function hears(listener, speaker) {
  return until(`${listener.number} hears ${speaker.number}`, 5, async () => {
    const recording = (await readdir(listener.dir)).sort().findLast((name) => name.endsWith("-dec.wav"));
    if (!recording) return "no audio";
    const correlation = await likeness(speaker.sentence, path.join(listener.dir, recording));
    return correlation > MIN_CORRELATION || `a correlation of ${correlation}`;
  });
}

function participants(ctx, room, count) {
  return until(`${room} has ${count} participants`, 5, async () => {
    const all = await ctx.rooms.listParticipants(room);
    return all.length === count || all.map((p) => p.identity);
  });
}

async function callsOver(ctx, transport) {
  const room = `${ctx.room}-${transport}`;
  const [caller, callee, trunk] = await Promise.all([
    openPhone(ctx, `60${TRANSPORTS[transport]}`, CALLER_SAYS),
    openPhone(ctx, `70${TRANSPORTS[transport]}`, CALLEE_SAYS),
    ctx.sip.createSipOutboundTrunk(transport, `localhost:${PORTS[transport]}`, [BILLED_NUMBER], {
      transport: TRANSPORTS[transport], authUsername: "customer", authPassword: PASSWORD,
    }),
    ctx.sip.createSipDispatchRule({ type: "direct", roomName: room }, { trunkIds: [transport] }),
  ]);
  const connect = async (round) => {
    caller.command("dial", `sip:${transport}@127.0.0.1`);
    await ctx.sip.createSipParticipant(trunk.sipTrunkId, callee.number, room, { waitUntilAnswered: true });
    await Promise.all([caller.prints("Call established", round), callee.prints("Call established", round), participants(ctx, room, 2)]);
  };

  await connect(1);
  await Promise.all([hears(caller, callee), hears(callee, caller)]);
  caller.command("hangup");
  callee.command("hangup");
  await ctx.proxy.logs(`response 200 to BYE from ${caller.number} to ${transport} over ${transport}`);
  await ctx.proxy.logs(`response 200 to BYE from ${callee.number} to ${BILLED_NUMBER} over ${transport}`);
  await participants(ctx, room, 0);

  await connect(2);
  await ctx.rooms.deleteRoom(room);
  for (const [from, to] of [[transport, caller.number], [BILLED_NUMBER, callee.number]]) {
    await ctx.proxy.logs(`request BYE from ${from} to ${to} over ${transport}`);
    await ctx.proxy.logs(`response 200 to BYE from ${from} to ${to} `);
  }
  await Promise.all([caller.close(), callee.close()]);
}

/** The calls mostly wait for audio, so they run concurrently. Each transport has its own phones, trunks and room. */
async function allTransports(ctx) {
  const outcomes = await Promise.all(Object.keys(TRANSPORTS).map((t) => callsOver(ctx, t).catch((err) => `over ${t}: ${err.message}`)));
  const failures = outcomes.filter(Boolean);
  assert(failures.length === 0, failures.join("\n"));
}

/** Waits until each line is registered by exactly one of the running nodes, and returns their names by line. */
async function holders(ctx) {
  let found;
  await until("one node has registered each line", 10, async () => {
    const running = ctx.deployment.regions.filter((region) => ctx.deployment.child(region));
    const admin = (region) => ctx.deployment.nodes[region].admin;
    const metrics = await Promise.all(running.map(async (region) => (await fetch(`${admin(region)}/metrics`)).text()));
    found = Object.values(LINES).map((line) => [line, ...running.filter((_, i) => metrics[i].includes(`maille_phone_registered{trunk="${line}"} 1`))]);
    return found.every((entry) => entry.length === 2) || found;
  });
  return Object.fromEntries(found);
}

async function takeover(ctx) {
  const room = `${ctx.room}-lines`;
  const [first, second, third] = await Promise.all([
    openPhone(ctx, "801", CALLER_SAYS),
    openPhone(ctx, "802", CALLEE_SAYS),
    openPhone(ctx, "803", CALLEE_SAYS),
    ctx.sip.createSipDispatchRule({ type: "direct", roomName: room }, { trunkIds: Object.values(LINES) }),
  ]);
  const calls = [[first, LINES.udp], [second, LINES.tcp], [third, LINES.tls]];
  const callAll = async (rooms) => {
    for (const [phone, line] of calls) phone.command("dial", `sip:${line}@127.0.0.1`);
    await until("each caller has joined through the line that it dialled", 10, async () => {
      const joined = (await rooms.listParticipants(room)).map((p) => `${p.identity} ${p.attributes["sip.trunkID"]}`);
      return calls.every(([phone, line]) => joined.includes(`sip_${phone.number} ${line}`)) || joined;
    });
  };

  const victim = (await holders(ctx))[LINES.udp];
  const survivor = ctx.deployment.nodes[ctx.deployment.regions.find((region) => region !== victim)];
  const rooms = new RoomServiceClient(survivor.http, ctx.deployment.key.name, ctx.deployment.key.secret);
  for (const [transport, line] of Object.entries(LINES)) await ctx.proxy.logs(`registered ${line} as customer over ${transport}`);
  await callAll(rooms);
  await rooms.deleteRoom(room);
  for (const [phone, line] of calls) await ctx.proxy.logs(`response 200 to BYE from ${line} to ${phone.number} `);

  const killed = Date.now();
  await ctx.deployment.crash(victim);
  await holders(ctx);
  ctx.report.figure("a killed node's SIP lines are registered again after", `${Date.now() - killed} ms`);
  await callAll(rooms);
  third.command("hangup");
  await Promise.all([hears(first, second), hears(second, first)]);
  await Promise.all(calls.map(([phone]) => phone.close()));
}

export default [
  { name: "Kamailio and three nodes start", seconds: 60, vital: true, run: begin },
  { name: "calls in and out over UDP, TCP and TLS carry audio, and either side hangs up", seconds: 40, run: allTransports },
  // This case is the last one because it kills a node.
  { name: "calls arrive on registered lines, also after the registered node is killed", seconds: 40, run: takeover },
];
