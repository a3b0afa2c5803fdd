// The page sends VP9 or AV1, and falls back for a viewer without a decoder, for a slow computer and for an operator.
import { execFile } from "node:child_process";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { openOffice } from "../../lib/meetingservice.mjs";
import { Playback } from "../../lib/playback.mjs";
import { need } from "../../lib/program.mjs";

const FIRST_VIDEO_LIMIT_MS = 2000, RECORDING_MS = 6000;
const ONLY_AV1 = { enabled_codecs: ["video/VP8", "video/AV1", "audio/opus", "audio/red"] };
const run = promisify(execFile);

/** Runs in the page, which then answers like a browser without these decoders. */
function hideDecoders(names) {
  const { createAnswer } = RTCPeerConnection.prototype;
  const codecs = RTCRtpReceiver.getCapabilities("video").codecs.filter((c) => !names.includes(c.mimeType.slice(6)));
  RTCPeerConnection.prototype.createAnswer = function () {
    for (const t of this.getTransceivers()) if (t.receiver.track.kind === "video") t.setCodecPreferences(codecs);
    return createAnswer.call(this);
  };
}

/** Runs in the page, whose camera then films a text. */
function filmText(client, width, height) {
  const canvas = Object.assign(document.createElement("canvas"), { width, height }), g = canvas.getContext("2d");
  setInterval(() => {
    Object.assign(g, { fillStyle: "white", font: "40px sans-serif" }).fillRect(0, 0, width, height);
    Object.assign(g, { fillStyle: "black" }).fillText(`Annual budget ${Date.now()}`, width / 6, height / 2);
  }, 100);
  navigator.mediaDevices.getUserMedia = async () => canvas.captureStream();
  client.camera(true);
}

const without = (...names) => ({ context: { beforeLoad: (page) => page.addInitScript(hideDecoders, names) } });
const observe = (viewer) => Playback.observe(viewer, "host", "camera");

const plays = (camera, codec, seconds = 10) => until(`${camera.name} plays ${codec}`, seconds, async () => {
  const counters = await camera.counters();
  return counters.codec === `video/${codec}` && counters.decoded > 0 || counters;
});

/** Lets the host and a viewer join. startCamera resolves with the host's camera as the viewer receives it. */
async function gather(ctx, options) {
  const office = await openOffice(ctx, { regions: ["paris", "lyon"], ...options });
  const [host, viewer] = await all([
    office.enter("host", { link: office.meeting.host }), office.enter("viewer", { region: "lyon" }),
  ]);
  async function startCamera(size = [960, 540]) {
    await host.do(5, filmText, ...size);
    return observe(viewer);
  }
  return { ...office, host, startCamera };
}

async function meet(ctx, options, size) {
  const office = await gather(ctx, options);
  return { ...office, camera: await office.startCamera(size) };
}

async function newcomers(ctx) {
  const { enter, deployment, meeting, startCamera } = await gather(ctx, { clientSites: ["chromium", "firefox"] });
  const sdk = { client: "2pc", claims: { video: { room: meeting.room, roomJoin: true } } };
  // Firefox saturates two cores while it starts and loads the page. An encoder beside it would rightly give up VP9.
  let camera;
  async function beforeJoin() {
    camera = await startCamera();
    await plays(camera, "VP9");
  }
  for (const [name, options, codec] of [
    ["firefox", { browser: "firefox", beforeJoin }, "VP9"],
    ["sdk", { ...sdk, client: "1pc" }, "VP9"],
    ["without-av1", without("AV1"), "VP9"],
    ["sdk-without-vp9", { ...sdk, ...without("AV1", "VP9") }, "VP8"],
  ]) {
    const newcomer = await enter(name, { region: "lyon", ...options }), joined = Date.now();
    await plays(await observe(newcomer), codec);
    const took = Date.now() - joined;
    ctx.report.figure(`first video of ${name}`, `${codec} after ${took} ms`);
    assert(took < FIRST_VIDEO_LIMIT_MS, `${name} waited ${took} ms for video`);
    await plays(camera, codec);
    await newcomer.close();
  }
  await deployment.crash("paris");
  await camera.advances("decoded", 15);
}

async function smallCamera(ctx, room, codec) {
  const { camera } = await meet(ctx, { room }, [401, 299]);
  await plays(camera, codec);
  await camera.advances("decoded", 10);
}

async function keepVP8(ctx) {
  const { camera } = await meet(ctx, { room: { enabled_codecs: ["video/VP8", "audio/opus", "audio/red"] } });
  await plays(camera, "VP8");
}

async function slowComputer(ctx) {
  const { enter, deployment } = await openOffice(ctx, { chromiumFlags: ["--use-fake-device-for-media-stream=fps=30"] });
  const instance = await deployment.launch("chromium", "host", "home");
  const [host, viewer] = await all([enter("host", { instance }), enter("viewer")]), camera = await observe(viewer);
  await host.ask(5, "camera", true);
  await camera.advances("decoded", 5, (height) => height === 720);
  await plays(camera, "VP9");
  const { processInfo } = await (await instance.newBrowserCDPSession()).send("SystemInfo.getProcessInfo");
  const signal = (name) => processInfo.filter((p) => p.type === "renderer").forEach(({ id }) => process.kill(id, name));
  const since = Date.now(), throttle = setInterval(() => { // the page runs for 15% of the time
    signal("SIGSTOP");
    setTimeout(signal, 34, "SIGCONT");
  }, 40);
  await plays(camera, "VP8", 45).finally(() => clearInterval(throttle));
  ctx.report.figure("fallback of a throttled computer", `after ${Date.now() - since} ms`);
  await camera.advances("decoded", 30);
}

/** Puts an ffmpeg that lists no AV1 decoder before the real one, until the act ends. */
async function hideFFmpegDecoders(ctx) {
  const { PATH } = process.env, directory = path.join(ctx.out, `${ctx.room}-bin`);
  await mkdir(directory);
  await writeFile(path.join(directory, "ffmpeg"), `#!/bin/sh
PATH='${PATH}'
[ "$2" = -decoders ] || exec ffmpeg "$@"
ffmpeg "$@" | grep -v av1
`, { mode: 0o755 });
  process.env.PATH = `${directory}:${PATH}`;
  ctx.undo.push(async () => { process.env.PATH = PATH; });
}

/** Records a camera in AV1. change says what makes it fall back: "ffmpeg", "newcomer" or nothing. */
async function record(ctx, change) {
  need("tesseract", "tesseract-ocr");
  if (change === "ffmpeg") await hideFFmpegDecoders(ctx);
  const dir = path.join(ctx.out, ctx.room, "files");
  const settings = () => ({ meetings: { enabled: true }, record: { dir }, room: ONLY_AV1 });
  const { host, camera, enter } = await meet(ctx, { settings }), { page } = host.view;
  await plays(camera, "AV1");
  for (const control of ["#host-toggle", "#record"]) await page.click(control);
  await sleep(RECORDING_MS);
  if (change === "newcomer") await enter("newcomer", without("AV1"));
  await plays(camera, change ? "VP8" : "AV1");
  await until("the host encodes one codec", 15, () => host.do(5, (client) => client.session.publisher.pc.getSenders()
    .filter((s) => s.track?.kind === "video" && s.getParameters().encodings.some((e) => e.active)).length === 1));
  if (change === "newcomer") await sleep(RECORDING_MS);
  await page.click("#record");
  let file;
  await until("the recording is stored", 40, async () => {
    file = (await readdir(dir, { recursive: true })).find((name) => /^[^.].*\.mp4$/.test(name));
    return Boolean(file);
  });
  const frame = path.join(dir, "frame.png");
  const texts = [];
  for (const seek of [["-ss", "2"], ["-sseof", "-3"], ["-sseof", "-1"]]) {
    const { stderr } = await run("ffmpeg", ["-y", ...seek, "-i", path.join(dir, file), "-frames", "1", frame]);
    const { stdout: text } = await run("tesseract", [frame, "-"], { env: { ...process.env, OMP_THREAD_LIMIT: "1" } });
    assert(stderr.includes("Video: h264") && text.includes("Annual budget"), `at ${seek}, ${file} shows "${text}"`);
    assert(!texts.includes(text), `at ${seek}, the video of ${file} is frozen`);
    texts.push(text);
  }
}

const act = (id, name, run, allow) => ({ name: `page-codec-${id}`, allow, cases: [{ name, seconds: 90, run }] });

export default [
  act("newcomers", "each newcomer gets a codec that it decodes", newcomers, { reconnects: ["host"] }),
  act("small", "a camera with one layer and an odd size is decoded", (ctx) => smallCamera(ctx, {}, "VP9")),
  act("small-av1", "such a camera is decoded in AV1", (ctx) => smallCamera(ctx, ONLY_AV1, "AV1")),
  act("setting", "room.enabled_codecs keeps VP8", keepVP8),
  act("throttled", "a throttled computer returns to a cheaper codec", slowComputer),
  act("recording", "a recording shows AV1", (ctx) => record(ctx)),
  act("change-recorded", "a recording continues in the backup codec", (ctx) => record(ctx, "newcomer")),
  act("old-ffmpeg", "a recorder without AV1 gets another codec", (ctx) => record(ctx, "ffmpeg")),
];
