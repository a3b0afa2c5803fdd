// When a video changes its codec, and what viewers notice. No case runs Safari: the iPhone is Chromium with its
// User-Agent, and a failing decoder is a real one that is fed noise.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { openOffice, PATH } from "../../lib/meetingservice.mjs";
import { inBackground } from "../../lib/pageactions.mjs";
import { Playback } from "../../lib/playback.mjs";

const FALLBACK_LIMIT_MS = 3000, FIRST_FRAME_LIMIT_MS = 1500, FREEZE_LIMIT_MS = 500;
/** Long enough for several verdicts about a decoder. */
const OBSERVATION_MS = 7000;
const ONLY_AV1 = { enabled_codecs: ["video/VP8", "video/AV1", "audio/opus", "audio/red"] };
const IPHONE = {
  userAgent: "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) " +
    "Version/18.5 Mobile/15E148 Safari/604.1",
};

/** Runs in the built-in page, whose camera then films a clock in 360p at 20 fps. */
function film(client) {
  const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 });
  const g = canvas.getContext("2d");
  setInterval(() => {
    Object.assign(g, { fillStyle: "white", font: "40px sans-serif" }).fillRect(0, 0, 640, 360);
    Object.assign(g, { fillStyle: "black" }).fillText(Date.now(), 100, 180);
  }, 50);
  navigator.mediaDevices.getUserMedia = async () => canvas.captureStream();
  client.camera(true);
}

/** Runs in the page, whose decoders then get noise until a VP8 keyframe arrives (RFC 6386 section 9.1). */
function breakDecoders() {
  function inWorker() {
    self.onrtctransform = ({ transformer: { readable, writable } }) => {
      let vp8 = false;
      function transform(frame, out) {
        const bytes = new Uint8Array(frame.data);
        vp8 ||= bytes[3] === 0x9d && bytes[4] === 0x01 && bytes[5] === 0x2a;
        if (!vp8) frame.data = bytes.map(() => 0xff).buffer;
        out.enqueue(frame);
      }
      readable.pipeThrough(new TransformStream({ transform })).pipeTo(writable);
    };
  }
  const worker = new Worker(URL.createObjectURL(new Blob([`(${inWorker})()`], { type: "text/javascript" })));
  function intercept({ receiver }) {
    if (receiver.track.kind !== "video" || receiver.transform) return;
    const transform = receiver.transform = new RTCRtpScriptTransform(worker);
    Object.defineProperty(receiver, "transform", { get: () => transform, set() {} }); // livekit-client would remove it
  }
  // Chromium ignores a transform that is set later than the task that created the receiver.
  const { addTransceiver, setRemoteDescription } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.addTransceiver = function (...args) {
    const transceiver = addTransceiver.apply(this, args);
    intercept(transceiver);
    return transceiver;
  };
  RTCPeerConnection.prototype.setRemoteDescription = function (description) {
    this.addEventListener("track", intercept);
    return setRemoteDescription.call(this, description);
  };
}

/** Runs in the page, whose statistics then describe a decoder that silently drops all but VP8. */
function silenceDecoders() {
  const { getStats } = RTCRtpReceiver.prototype;
  RTCRtpReceiver.prototype.getStats = async function () {
    const report = new Map(await getStats.call(this));
    for (const row of report.values()) {
      if (row.type === "inbound-rtp" && report.get(row.codecId)?.mimeType !== "video/VP8") row.framesDecoded = 0;
    }
    return report;
  };
}

/** Runs in the page. Returns the ms until the host's first frame is decoded, from now and from its first packet. */
async function timeFirstFrame(client) {
  const start = performance.now();
  const pause = () => new Promise((resolve) => setTimeout(resolve, 25));
  for (let firstPacket; performance.now() - start < 8000; await pause()) {
    const report = await client.remote("host", "camera").receiver?.getStats(), now = performance.now();
    const row = [...report?.values() ?? []].find(({ type }) => type === "inbound-rtp");
    if (row?.packetsReceived) firstPacket ??= now;
    if (row?.framesDecoded) return { sinceJoin: Math.round(now - start), sincePacket: Math.round(now - firstPacket) };
  }
  throw new Error("no frame was decoded within 8 s");
}

const plays = (camera, codecs) => until(`${camera.name} plays ${codecs.join(" or ")}`, 10, async () => {
  const counters = await camera.counters();
  return counters.decoded > 0 && codecs.includes(counters.codec?.replace("video/", "")) || counters;
});

/** Lets a host and a viewer join on two nodes. The host publishes with the page, or with livekit-client's options. */
async function meet(ctx, { room, publish }) {
  const clientSites = ["chromium", "firefox", "home"];
  const office = await openOffice(ctx, { regions: ["paris", "lyon"], clientSites, room });
  const claims = { video: { room: office.meeting.room, roomJoin: true } };
  const enter = (name, options) => office.enter(name, { region: "lyon", claims, ...options });
  const [host, viewer] = await all([
    enter("host", { region: "paris", client: publish ? "1pc" : "page", link: office.meeting.host }), enter("viewer"),
  ]);
  const camera = await Playback.observe(viewer, "host", "camera");
  async function startCamera() {
    await (publish ? host.ask(15, "paint", [200, 30, 30], 640, 360, { fps: 20, ...publish }) : host.do(5, film));
    await camera.advances("decoded", 40);
  }
  return { ...office, enter, host, camera, startCamera };
}

/**
 * Lets a newcomer join while the viewer watches, and reports what both notice.
 * @param {object} scene
 * @param {object} scene.newcomer options of Deployment.enter
 * @param {string} scene.codec that both play in the end
 * @param {boolean} [scene.broken] the newcomer cannot decode the first codec
 */
const arrival = ({ newcomer, codec, broken, ...options }) => async (ctx) => {
  const { enter, camera, startCamera } = await meet(ctx, options);
  let since;
  // Firefox saturates two cores while it starts, so the camera starts afterwards.
  async function beforeJoin() {
    await startCamera();
    since = Date.now();
  }
  const person = await enter("newcomer", { ...newcomer, beforeJoin });
  const { sinceJoin, sincePacket } = await person.do(15, timeFirstFrame);
  const own = await Playback.observe(person, "host", "camera");
  await own.advances("decoded", 60);
  const freeze = await camera.longestStall(since);
  const playing = [(await own.counters()).codec, (await camera.counters()).codec];
  ctx.report.figure(`${ctx.room}: newcomer's first frame`,
    `${sinceJoin} ms after joining, ${sincePacket} ms after its first packet`);
  ctx.report.figure(`${ctx.room}: viewer's longest freeze`, `${freeze} ms, and they play ${playing.join(" and ")}`);
  await all([plays(own, [codec]), plays(camera, [codec])]);
  const [took, limit] = broken ? [sincePacket, FALLBACK_LIMIT_MS] : [sinceJoin, FIRST_FRAME_LIMIT_MS];
  assert(took < limit, `the newcomer waited ${took} ms for video`);
  assert(freeze < FREEZE_LIMIT_MS, `the viewer's video froze for ${freeze} ms`);
};

/** The viewer would follow a fallback that one of the newcomers caused. */
async function keepsCodec(camera) {
  await sleep(OBSERVATION_MS);
  await plays(camera, ["VP9"]);
}

async function packetLoss(ctx) {
  const { enter, deployment, camera, startCamera } = await meet(ctx, {});
  const instance = await deployment.launch("chromium", "home", "home");
  const newcomers = await all([enter("page", { instance }), enter("sdk", { instance, client: "1pc" })]);
  await deployment.network.connect("lyon", "home", { ...PATH, loss: 0.2, burst: 2 });
  await startCamera();
  await keepsCodec(camera);
  for (const person of newcomers) await plays(await Playback.observe(person, "host", "camera"), ["VP9"]);
}

async function hiddenTabs(ctx) {
  const { enter, deployment, camera, startCamera } = await meet(ctx, {});
  const instance = await deployment.launch("chromium", "home", "home", { tabs: true });
  const newcomers = [await enter("page", { instance }), await enter("sdk", { instance, client: "1pc" })];
  const [page, sdk] = newcomers.map((person) => person.view.page);
  await inBackground(page, () => inBackground(sdk, async () => {
    await startCamera();
    await keepsCodec(camera);
  }));
  for (const person of newcomers) await plays(await Playback.observe(person, "host", "camera"), ["VP9"]);
}

const firefox = { browser: "firefox", client: "1pc" }, iPhone = { context: IPHONE };
const failing = { prepare: breakDecoders, context: { bypassCSP: true } };
const fallback = { codec: "VP8", broken: true };
const act = (id, name, run) => ({ name: `codecs-${id}`, cases: [{ name, seconds: 90, run }] });

export default [
  act("firefox", "Firefox joins without a change of codec", arrival({ newcomer: firefox, codec: "VP9" })),
  act("iphone", "an iPhone joins without a change of codec", arrival({ newcomer: iPhone, codec: "VP9" })),
  act("av1-firefox", "Firefox joins a meeting in AV1", arrival({ room: ONLY_AV1, newcomer: firefox, codec: "AV1" })),
  act("svc-firefox", "Firefox gets an SDK's backup for AV1 with SVC",
    arrival({ publish: { videoCodec: "av1" }, newcomer: firefox, codec: "VP8" })),
  act("av1-iphone", "an iPhone gets an SDK's backup for AV1",
    arrival({ publish: { videoCodec: "av1" }, newcomer: { ...iPhone, client: "1pc" }, codec: "VP8" })),
  act("failing-page", "the page's decoder fails", arrival({ ...fallback, newcomer: failing })),
  act("failing-sdk", "livekit-client's decoder fails",
    arrival({ ...fallback, publish: { videoCodec: "vp9" }, newcomer: { ...failing, client: "1pc" } })),
  act("failing-firefox", "Firefox's decoder fails",
    arrival({ ...fallback, newcomer: { ...firefox, prepare: breakDecoders } })),
  act("silent-page", "the page's decoder is silent", arrival({ ...fallback, newcomer: { prepare: silenceDecoders } })),
  act("loss", "packet loss causes no fallback", packetLoss),
  act("hidden", "a hidden tab causes no fallback", hiddenTabs),
];
