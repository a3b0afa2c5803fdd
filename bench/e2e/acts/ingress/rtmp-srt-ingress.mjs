// A backend creates ingresses with LiveKit's server SDK. Encoders publish to Paris, and Chromium subscribes in Lyon.
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { IngressClient, IngressInput, WebhookReceiver } from "livekit-server-sdk";
import { open } from "../../lib/browser.mjs";
import { assert, Hopeless, until, within } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need, start } from "../../lib/program.mjs";

const RTMP_PORT = 7887;
const SRT_PORT = 7886;
const TONE_HZ = 440;
const STATUS = { inactive: 0, publishing: 2, complete: 4 };
const KIND_INGRESS = 1;

const source = ["-v", "error", "-re", "-f", "lavfi", "-i", "testsrc2=s=640x360:r=15", "-re", "-f", "lavfi", "-i", `sine=${TONE_HZ}`];
const codecs = ["-c:v", "libx264", "-preset", "ultrafast", "-pix_fmt", "yuv420p", "-g", 15, "-c:a", "aac"];
const baseline = [...source, ...codecs, "-profile:v", "baseline", "-tune", "zerolatency"];
const withBFrames = [...source, ...codecs, "-bf", 2];

/** Starts an HTTP server on loopback for the rest of the act, and returns its URL. */
async function serve(ctx, handler) {
  const server = createServer(handler).listen(0, "127.0.0.1");
  await once(server, "listening");
  ctx.undo.push(async () => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function startNodes(ctx) {
  need("ffmpeg");
  ctx.webhooks = [];
  const backend = await serve(ctx, async (request, response) => {
    const { name, secret } = ctx.deployment.key;
    ctx.webhooks.push(await new WebhookReceiver(name, secret).receive(await text(request), request.headers.authorization));
    response.end();
  });
  const deployment = await Deployment.start(ctx, {
    regions: ["paris", "lyon"],
    settings: ({ region }) => ({
      drain_s: 1,
      capacity: { overload: "serve" }, // Chromium and ffmpeg share the cores with the nodes
      webhook: { urls: [backend] },
      ingress: region === "paris" ? { rtmp_port: RTMP_PORT, srt_port: SRT_PORT } : {},
    }),
  });
  ctx.deployment = deployment;
  ctx.ingresses = new IngressClient(deployment.nodes.paris.http, deployment.key.name, deployment.key.secret);
  const who = { name: "viewer", url: deployment.nodes.lyon.ws, region: "lyon" };
  ctx.people.viewer = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, who, { publish: false });
}

const create = (ctx, input, identity, more) => ctx.ingresses.createIngress(input, { roomName: ctx.room, participantIdentity: identity, ...more });

/** Waits for a webhook about an ingress, and returns the state in it. */
async function webhookState(ctx, ingress, event) {
  const find = () => ctx.webhooks.find((e) => e.event === event && e.ingressInfo.ingressId === ingress.ingressId);
  await until(`the backend receives ${event}`, 15, () => Boolean(find()) || ctx.webhooks.map((e) => e.event));
  return find().ingressInfo.state;
}

/** Waits until the viewer decodes the video and hears the tone of an ingress. Returns the number of video layers. */
async function expectPlayback(ctx, ingress, frames = 20) {
  const { viewer } = ctx.people;
  const identity = ingress.participantIdentity;
  await until(`the viewer plays ${identity}`, 20, async () => {
    const [{ state }] = await ctx.ingresses.listIngress({ ingressId: ingress.ingressId });
    if (state.error) throw new Hopeless(`the ingress has failed: ${state.error}`);
    const camera = (await viewer.received())[`${identity}/camera`];
    if (!(camera?.frames > frames)) return { camera, state };
    const hertz = await viewer.ask(5, "toneOf", identity, "microphone");
    return Math.abs(hertz - TONE_HZ) < 40 || { hertz };
  });
  await viewer.view.page.screenshot({ path: path.join(ctx.out, `${ctx.room}-${identity}.png`) });
  const kind = await viewer.do(5, (c, who) => c.room.remoteParticipants.get(who).kind, identity);
  assert(kind === KIND_INGRESS, `the participant's kind is ${kind}`);
  const state = await webhookState(ctx, ingress, "ingress_started");
  assert(state.status === STATUS.publishing, `ingress_started has the state ${JSON.stringify(state)}`);
  return state.tracks.find((t) => t.mimeType.startsWith("video/"))?.layers.length;
}

async function expectEnd(ctx, ingress, status = STATUS.inactive) {
  const state = await webhookState(ctx, ingress, "ingress_ended");
  assert(state.status === status && !state.error, `ingress_ended has the state ${JSON.stringify(state)}`);
  await until("the participant leaves", 5, async () => {
    const roster = await ctx.people.viewer.ask(5, "roster");
    return !roster.includes(ingress.participantIdentity) || roster;
  });
}

async function passThrough(ctx) {
  const ingress = await create(ctx, IngressInput.RTMP_INPUT, "baseline");
  const ffmpeg = start(ctx, "baseline", "ffmpeg", [...baseline, "-f", "flv", `${ingress.url}/${ingress.streamKey}`]);
  const layers = await expectPlayback(ctx, ingress);
  assert(layers === 1, `the video has ${layers} layers, so it was transcoded`);
  ffmpeg.kill("SIGINT");
  await expectEnd(ctx, ingress);
}

async function transcode(ctx) {
  const ingress = await create(ctx, IngressInput.RTMP_INPUT, "bframes");
  const ffmpeg = start(ctx, "bframes", "ffmpeg", [...withBFrames, "-f", "flv", `${ingress.url}/${ingress.streamKey}`]);
  const layers = await expectPlayback(ctx, ingress);
  assert(layers > 1, `the video has ${layers} layers, so it was not transcoded`);
  await ctx.ingresses.deleteIngress(ingress.ingressId);
  await within("the encoder is disconnected", 10, ffmpeg.ended);
  await expectEnd(ctx, ingress);
}

async function srt(ctx) {
  const ingress = await create(ctx, IngressInput.RTMP_INPUT, "srt");
  const ffmpeg = start(ctx, "srt", "ffmpeg", [...baseline, "-f", "mpegts", `srt://127.0.0.1:${SRT_PORT}?streamid=${ingress.streamKey}`]);
  await expectPlayback(ctx, ingress);
  ffmpeg.kill("SIGINT");
  await expectEnd(ctx, ingress);
}

async function whip(ctx) {
  const ingress = await create(ctx, IngressInput.WHIP_INPUT, "whip");
  const view = await open(ctx.browser, "encoder", ctx.site.url, ctx.out);
  ctx.undo.push(() => view.close());
  const publish = async ([url, key, hertz]) => {
    globalThis.encoder = new (await import("/http.mjs")).Publisher();
    return globalThis.encoder.publish(url, key, [40, 40, 230], hertz);
  };
  const session = await view.page.evaluate(publish, [ingress.url, ingress.streamKey, TONE_HZ]);
  await expectPlayback(ctx, ingress, 3); // the page sends 5 frames per second
  await fetch(session, { method: "DELETE" });
  await expectEnd(ctx, ingress);
}

async function pull(ctx) {
  const file = path.join(ctx.out, `${ctx.room}-clip.mp4`);
  const clip = withBFrames.filter((arg) => arg !== "-re");
  assert((await start(ctx, "clip", "ffmpeg", [...clip, "-t", 5, "-movflags", "faststart", file]).ended) === 0, "ffmpeg did not write the clip");
  const server = await serve(ctx, (_, response) => createReadStream(file).pipe(response));
  const ingress = await create(ctx, IngressInput.URL_INPUT, "file", { url: `${server}/clip.mp4` });
  await expectPlayback(ctx, ingress, 10);
  await expectEnd(ctx, ingress, STATUS.complete);
}

export default [
  { name: "two nodes start, and a viewer joins in Lyon", seconds: 60, run: startNodes, vital: true },
  { name: "baseline H.264 by RTMP passes through", seconds: 60, run: passThrough },
  { name: "H.264 with B-frames by RTMP is transcoded, until the ingress is deleted", seconds: 60, run: transcode },
  { name: "the stream key works as an SRT stream ID", seconds: 60, run: srt },
  { name: "a browser publishes to a WHIP ingress", seconds: 60, run: whip },
  { name: "an MP4 file is pulled from a URL and plays to its end", seconds: 60, run: pull },
];
