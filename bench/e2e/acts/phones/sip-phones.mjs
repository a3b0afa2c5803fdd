// Phones that others wrote, baresip and sipp, call three nodes. A browser in another region talks with them.
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { RoomServiceClient, SipClient } from "livekit-server-sdk";
import { Baresip } from "../../lib/baresip.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need } from "../../lib/program.mjs";
import { expect, press, SDP, send, sipp, untilBye } from "../../lib/sipp.mjs";
import { file } from "../../lib/site.mjs";
import { likeness } from "../../lib/waveform.mjs";

const ports = { paris: 15060, lyon: 15070, marseille: 15080 };
const [OPEN, GUARDED, CODE, PASSWORD] = ["8000", "8001", "1234567890", "a-long-password"];
// The nodes speak English, so these two are said by nobody else.
const [PHONE_SAYS, BROWSER_SAYS] = ["code", "tries"].map((name) => file(`../../node/sip/prompts/fr/${name}.opus`));
// Of waveforms; another sentence of the same voice has about 0.5.
const ALIKE = 0.7;
const TALK_S = 8;

async function begin(ctx) {
  need("baresip", "baresip-core");
  need("sipp", "sip-tester");
  need("ffmpeg");
  const trunks = [
    { name: "company", addresses: ["127.0.0.1"], numbers: [OPEN] },
    { name: "own", addresses: ["127.0.0.1"], numbers: [GUARDED], username: "pbx", password: PASSWORD },
  ];
  const deployment = (ctx.deployment = await Deployment.start(ctx, {
    regions: Object.keys(ports),
    settings: ({ region, certs }) => ({
      drain_s: 5,
      sip: { port: ports[region], tls_port: ports[region] + 1, cert: `${certs}/node.crt`, key: `${certs}/node.key`, media_ports: "20000-23999", language: "en", trunks },
    }),
  }));
  const api = [deployment.nodes.marseille.http, deployment.key.name, deployment.key.secret];
  Object.assign(ctx, { sip: new SipClient(...api), rooms: new RoomServiceClient(...api) });
  await ctx.sip.createSipDispatchRule({ type: "direct", roomName: ctx.room, pin: CODE });
  const who = { name: "marc", url: `${deployment.nodes.marseille.ws}?region=marseille`, region: "marseille" };
  ctx.people.marc = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, who, { publish: false });
  await ctx.people.marc.do(10, async (c, bytes) => {
    const audio = new AudioContext();
    const sentence = new AudioBufferSourceNode(audio, { buffer: await audio.decodeAudioData(new Uint8Array(bytes).buffer), loop: true });
    const out = sentence.connect(new MediaStreamAudioDestinationNode(audio));
    sentence.start();
    await c.room.localParticipant.publishTrack(out.stream.getAudioTracks()[0], { source: "microphone" });
  }, [...(await readFile(BROWSER_SAYS))]);
}

/** Waits until the browser has the microphone of a number in a state; undefined is none. */
const microphone = (ctx, number, what, is) =>
  until(`${number} ${what}`, 10, async () => {
    const all = await ctx.people.marc.received();
    return is(all[`sip_${number}/microphone`]) || all;
  });
const heard = (ctx, number) => microphone(ctx, number, "is heard", (m) => m?.energy > 0);

/** Each hears the other's sentence, and the phone not its own. Then it hangs up. */
async function converse(ctx, phone, number, how) {
  await heard(ctx, number);
  const recorded = await ctx.people.marc.do(2 * TALK_S, async (c, identity, seconds) => {
    const recorder = new MediaRecorder(new MediaStream([c.publication(identity, "microphone").track.mediaStreamTrack]));
    recorder.start();
    setTimeout(() => recorder.stop(), seconds * 1000);
    const { data } = await new Promise((resolve) => (recorder.ondataavailable = resolve));
    return [...new Uint8Array(await data.arrayBuffer())];
  }, `sip_${number}`, TALK_S);
  const inBrowser = path.join(phone.dir, "browser.webm");
  await writeFile(inBrowser, Buffer.from(recorded));
  const inPhone = await phone.close();
  const [up, down, echo] = await Promise.all([likeness(PHONE_SAYS, inBrowser), likeness(BROWSER_SAYS, inPhone), likeness(PHONE_SAYS, inPhone)]);
  const text = `${up.toFixed(2)} in the browser, ${down.toFixed(2)} in the phone, its own voice ${echo.toFixed(2)}`;
  ctx.report.figure(`correlation of waveforms, ${how}`, text);
  assert(up > ALIKE && down > ALIKE && echo < ALIKE, `the correlation is ${text}`);
  await microphone(ctx, number, "has left", (m) => !m);
}

async function callIn(ctx, number, address, codec = "PCMA/8000/1", account = "") {
  const phone = await Baresip.open(ctx, number, { sentence: PHONE_SAYS, codec, account });
  await phone.dial(`sip:${address}`);
  phone.press(`${CODE}#`);
  return phone;
}

const talks = [
  ["G.711 by UDP", `${OPEN}@127.0.0.1:${ports.paris}`, "PCMA/8000/1"],
  ["G.722 by TCP with a password", `${GUARDED}@127.0.0.1:${ports.lyon};transport=tcp`, "G722/16000/1", `;auth_user=pbx;auth_pass=${PASSWORD}`],
  ["Opus by TLS and SRTP", `${OPEN}@127.0.0.1:${ports.paris + 1};transport=tls`, "opus/48000/1", ";mediaenc=srtp-mand"],
].map(([how, ...call], i) => ({
  name: `baresip talks with a browser: ${how}`, seconds: 40,
  run: async (ctx) => converse(ctx, await callIn(ctx, `60${i}`, ...call), `60${i}`, how),
}));

async function callOut(ctx) {
  const phone = await Baresip.open(ctx, "610", { sentence: PHONE_SAYS, codec: "PCMU/8000/1", account: ";answermode=auto" });
  const trunk = await ctx.sip.createSipOutboundTrunk("out", `127.0.0.1:${phone.port}`, [OPEN]);
  await ctx.sip.createSipParticipant(trunk.sipTrunkId, "610", ctx.room, { participantIdentity: "sip_610", waitUntilAnswered: true });
  await converse(ctx, phone, "610", "a call out");
}

async function crowds(ctx) {
  for (const pin of ["41", "42", "43", "44"]) await crowd(ctx, pin); // all at once take more than a core
}

async function crowd(ctx, pin) {
  const [EACH, room] = [25, `${ctx.room}-${pin}`];
  await ctx.sip.createSipDispatchRule({ type: "direct", roomName: room, pin });
  const call = (offer, answer) => [send("INVITE", 1, offer), expect(200), send("ACK", 1, answer), press(`${pin}#`), untilBye];
  const everybody = async () => {
    await until(`${3 * EACH} callers are in the meeting`, 20, async () => (await ctx.rooms.listParticipants(room)).length - 3 * EACH || true);
    await ctx.rooms.deleteRoom(room);
  };
  await Promise.all([
    sipp(ctx, OPEN, ports.paris, EACH, call(SDP)),
    sipp(ctx, OPEN, ports.lyon, EACH, call(SDP)),
    sipp(ctx, OPEN, ports.marseille, EACH, call("", SDP)), // the node makes the offer
    everybody(),
  ]);
}

async function broken(ctx) {
  const EACH = 50;
  const phone = await callIn(ctx, "620", `${OPEN}@127.0.0.1:${ports.paris}`);
  const refused = (status, invite) => [invite, expect(status), send("ACK", 1, "", { branch: "INVITE" })];
  await Promise.all([
    sipp(ctx, OPEN, ports.paris, EACH, refused(488, send("INVITE", 1, "this is no SDP\n"))),
    sipp(ctx, OPEN, ports.paris, EACH, refused(400, send("INVITE", 1, SDP).replace(/Contact.*\n/, ""))),
    sipp(ctx, OPEN, ports.paris, EACH, [send("INVITE", 1, SDP), expect(200)]), // and never an ACK
    sipp(ctx, OPEN, ports.paris, EACH, [send("INVITE", 1, SDP).replace(/retrans="\d+"/, ""), '<pause milliseconds="2000"/>'], "127.0.0.2"), // no trunk: an answer fails it
    converse(ctx, phone, "620", "beside broken calls"),
  ]);
  await until("no call is left, and all were counted", 15, async () => {
    const lines = (await (await fetch("http://127.0.0.1:6789/metrics")).text()).match(/^maille_phone.*/gm);
    return ["_calls 0", `"unacknowledged"} ${EACH}`, `"malformed"} ${2 * EACH}`].every((end) => lines.some((l) => l.endsWith(end))) || lines;
  });
}

async function again(ctx) {
  const first = await callIn(ctx, "630", `${OPEN}@127.0.0.1:${ports.paris}`);
  await heard(ctx, "630");
  first.press("*6");
  await microphone(ctx, "630", "is muted", (m) => m?.muted === true);
  await ctx.deployment.crash("paris");
  const second = await callIn(ctx, "630", `${OPEN}@127.0.0.1:${ports.lyon}`);
  await microphone(ctx, "630", "is back", (m) => m?.muted === false && m.energy > 0);
  await ctx.rooms.removeParticipant(ctx.room, "sip_630");
  await second.prints("terminated");
}

export default [
  { name: "three nodes take calls, and a browser speaks", seconds: 60, vital: true, run: begin },
  ...talks,
  { name: "the server calls baresip", seconds: 40, run: callOut },
  { name: "300 calls of sipp get into their meetings, and end with them", seconds: 60, run: crowds },
  { name: "malformed and half-open calls disturb no other", seconds: 40, run: broken },
  { name: "a caller mutes, loses the node, calls again and is removed", seconds: 40, run: again },
];
