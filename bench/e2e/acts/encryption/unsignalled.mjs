// A node can send RTP on an SSRC that its offer does not name. The browser then makes a default stream, which must not
// bypass the transform. A second peer connection in the tab plays that node, against the page's own modules.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import path from "node:path";
import { startAudioServer } from "../../lib/audioserver.mjs";
import { launchFirefox, open } from "../../lib/browser.mjs";
import { assert } from "../../lib/check.mjs";
import { file } from "../../lib/site.mjs";
import { useMarkers } from "./markers.mjs";

/** What each of the node's offers names on the section that it sends on. */
const TRICKS = [
  { offers: ["true"] }, { offers: ["other"] }, { offers: ["other"], sections: 2, mid: true },
  { offers: ["true", "other"], mid: true }, { offers: ["inactive", "other"], mid: true },
  { offers: ["true", "inactive", "other"], mid: true }, { offers: ["both"], mid: true }, { offers: ["none"], mid: true },
  { offers: ["none", "other"], mid: true }, { offers: ["inactive", "true", "other"], mid: true },
];

/** Runs in the tab. Returns how many packets the node has sent, and whether the page has decoded any. */
async function play({ kind, encrypted, offers, sections = 1, mid = false }) {
  const [{ PeerPair }, { Encryption }] =
    await Promise.all(["/client/peerpair.js", "/client/encryption/encryption.js"].map((url) => import(url)));
  const sleep = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); }), ignore = () => {};
  const start = () => Encryption.start(new Worker("/client/encryption/worker.js", { type: "module" }), { meeting: "m" });
  const encryption = encrypted ? await start() : undefined, node = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
  const [track] = (await navigator.mediaDevices.getUserMedia({ [kind]: true })).getTracks();
  const { sender } = Array.from({ length: sections }, () =>
    node.addTransceiver(kind, { direction: "sendonly", streams: [new MediaStream()] })).at(-1);
  let answer;
  const pair = new PeerPair([], 0, {
    send(request) {
      answer = request.answer ?? answer;
      if (request.trickle) sleep(200).then(() => node.addIceCandidate(JSON.parse(request.trickle.candidateInit))).catch(ignore);
    },
    tracks: (tracks) => document.body.replaceChildren(...[...tracks.values()].map((received) =>
      Object.assign(document.createElement(kind), { autoplay: true, srcObject: new MediaStream([received]) }))),
    data: ignore, writable: ignore, lost: ignore,
  }, encryption);

  function describe(named) {
    const sdp = node.localDescription.sdp.replace(/(msid:\S+) /g, "$1 TR_"), last = sdp.lastIndexOf("\r\nm=");
    const lines = sdp.slice(last).match(/^a=ssrc.*\r\n/gm)?.join("") ?? "", rest = sdp.slice(last).replace(/^a=ssrc.*\r\n/gm, "");
    const other = lines.replace(/(?<=ssrc:|FID |FID \d+ )\d+/g, (ssrc) => (ssrc ^ 2) >>> 0);
    const edited = sdp.slice(0, last) + rest + ({ true: lines, other, both: other + lines }[named] ?? "");
    return (named === "inactive" ? edited.replaceAll("a=sendonly", "a=inactive") : edited)
      .replace(/^a=extmap:\S+ \S+sdes:mid\r\n/gm, mid ? "$&" : "");
  }
  for (const [i, named] of offers.entries()) {
    await node.setLocalDescription();
    while (node.iceGatheringState !== "complete") await sleep(20);
    answer = undefined;
    await pair.subscriber.offered({ sdp: describe(named), id: i + 1 });
    if (!answer) break; // the browser has refused the offer
    await node.setRemoteDescription(answer);
  }
  await sender.replaceTrack(track);
  const total = async (pc, type, field) => [...(await pc.getStats()).values()]
    .reduce((sum, entry) => sum + (entry.type === type ? entry[field] ?? 0 : 0), 0);
  const sent = () => total(node, "outbound-rtp", "packetsSent");
  const decoded = async () => await total(pair.subscriber.pc, "inbound-rtp", kind === "audio" ? "totalAudioEnergy" : "framesDecoded") > 1e-4;
  for (let i = 0; answer && i < 50 && await sent() === 0; i++) await sleep(100);
  for (let i = 0; i < 15 && !await decoded(); i++) await sleep(100);
  const result = { sent: await sent(), decoded: await decoded() };
  for (const part of [pair, node, encryption]) part?.close();
  track.stop();
  return result;
}

async function serveModules(ctx) {
  const server = createServer(async ({ url }, response) => {
    response.setHeader("Content-Type", url.endsWith(".js") ? "text/javascript" : "text/html");
    response.end(await readFile(file(path.join("../../node/web/page", path.normalize(url)))).catch(() => ""));
  });
  await new Promise((resolve) => { server.listen(0, "127.0.0.1", resolve); });
  ctx.undo.push(async () => server.close().closeAllConnections());
  ctx.origin = `http://127.0.0.1:${server.address().port}/`;
}

const check = (name, kind) => async (ctx) => {
  const env = name === "Firefox" && { ...process.env, ...ctx.audio ??= await startAudioServer(ctx) };
  const browser = env ? await launchFirefox({ env }) : ctx.browser, played = [];
  if (env) ctx.undo.push(() => browser.close());
  const view = await open(browser, `${name}-${kind}`, ctx.origin, ctx.out, { watch: false });
  ctx.guests.push({ view });
  await view.page.evaluate(`(${useMarkers})(null, 870)`);
  const control = await view.page.evaluate(play, { kind, encrypted: false, offers: ["true"] });
  assert(control.decoded, `without encryption, nothing is decoded: ${JSON.stringify(control)}`);
  for (const trick of TRICKS) {
    const { sent, decoded } = await view.page.evaluate(play, { kind, encrypted: true, ...trick });
    assert(sent > 0 || trick.offers.includes("both"), `the node has sent nothing in ${JSON.stringify(trick)}`);
    if (decoded) played.push(trick);
  }
  assert(played.length === 0, `clear ${kind} is decoded in ${JSON.stringify(played)}`);
};

export default {
  name: "encryption-unsignalled",
  cases: [
    { name: "the page's modules are served", vital: true, run: serveModules },
    ...["Chromium", "Firefox"].flatMap((name) => ["audio", "video"].map((kind) =>
      ({ name: `${name} decodes no clear ${kind} on any SSRC`, run: check(name, kind) }))),
  ].map((step) => ({ seconds: 90, ...step })),
};
