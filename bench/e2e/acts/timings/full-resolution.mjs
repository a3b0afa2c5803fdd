// How soon a camera and a shared screen reach a viewer in full resolution when camera and
// microphone start at once, as in every meeting app. Chromium sends the upper simulcast
// layers only once it estimates that its uplink carries them.
import { spawn } from "node:child_process";
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";

const CAMERA = { width: 1280, height: 720, frameRate: 15 };
// Seconds to wait for the full width before the case fails.
const LIMIT_S = 30;
// Seconds after publishing at which the estimate is read, and at which the screen is shared.
const ESTIMATE_S = 3;
const SCREEN_S = 5;

const pause = (seconds) => new Promise((r) => setTimeout(r, seconds * 1000));

/** Runs in the viewer's page: notes when each video track first shows a frame of each width. */
function noteWidths(client) {
  client.widths = {};
  client.room.on("trackSubscribed", (track, publication) => {
    if (track.kind !== "video") return;
    const el = track.attachedElements[0];
    const seen = (client.widths[publication.source] = {});
    const note = (_now, frame) => {
      seen[frame.width] ??= Date.now();
      el.requestVideoFrameCallback(note);
    };
    el.requestVideoFrameCallback(note);
  });
}

/** The publisher's estimate of its uplink, in bits a second. */
const estimate = (publisher) =>
  publisher.do(5, async (c) => {
    const stats = [...(await c.room.engine.pcManager.publisher.getStats()).values()];
    return Math.max(0, ...stats.map((s) => s.availableOutgoingBitrate ?? 0));
  });

const capturedWidth = (publisher, source) =>
  publisher.do(5, (c, s) => c.room.localParticipant.getTrackPublication(s).track.mediaStreamTrack.getSettings().width, source);

/** Waits until the viewer gets a track in full width, and reports when each width came. */
async function fullWidth(ctx, source, width, started, when) {
  const { vera, paul } = ctx.people;
  const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;
  const widths = async () => Object.entries((await vera.do(5, (c) => c.widths))[source] ?? {}).sort((a, b) => a[1] - b[1]);
  let seen = [];
  try {
    await until(`vera gets paul's ${source} ${width} pixels wide`, LIMIT_S, async () => {
      seen = await widths();
      return seen.some(([w]) => Number(w) === width) || { seen, estimate: await estimate(paul), sent: await paul.ask(5, "sent") };
    });
    const full = seen.find(([w]) => Number(w) === width)[1];
    ctx.report.measure(`${source}${when}: first frame to full width`, (full - seen[0][1]) / 1000, "s");
  } finally {
    ctx.report.figure(`${source}${when}: widths since it was switched on`, seen.map(([w, at]) => `${w} after ${seconds(at - started)}`).join(", "));
  }
}

async function sharp(ctx, when = "") {
  const vera = await Person.enter(ctx, ctx.room, { name: "vera", url: nodes.marseille.ws, region: "marseille", adaptiveStream: true }, { publish: false });
  ctx.people.vera = vera;
  // Adaptive stream asks for the highest layer only if the element is large and in the viewport:
  // the elements overlap, so that some of each is.
  await vera.view.page.addStyleTag({ content: "figure { height: 150px } video { width: 1920px; height: 1080px }" });
  await vera.do(5, noteWidths);
  const paul = await Person.enter(ctx, ctx.room, { name: "paul", url: nodes.paris.ws, region: "paris" }, { publish: false, room: { videoCaptureDefaults: { resolution: CAMERA } } });
  ctx.people.paul = paul;

  const camera = Date.now();
  await paul.do(15, (c) => c.room.localParticipant.enableCameraAndMicrophone());
  await pause(ESTIMATE_S);
  const bits = await estimate(paul);
  ctx.report.figure(`camera and microphone at once${when}: estimated uplink after ${ESTIMATE_S} s`, `${(bits / 1e6).toFixed(1)} Mbit/s`, { bits });
  await pause(SCREEN_S - ESTIMATE_S);
  const screen = Date.now();
  await paul.ask(15, "screen", true);

  const width = await capturedWidth(paul, "camera");
  assert(width === CAMERA.width, `the camera gives ${width} pixels, not ${CAMERA.width}`);
  await fullWidth(ctx, "camera", width, camera, when);
  await fullWidth(ctx, "screen_share", await capturedWidth(paul, "screen_share"), screen, when);
}

/** Keeps two cores busy while body runs. The loops also end when this process is killed. */
async function busily(body) {
  const loop = `while (process.ppid === ${process.pid}) {}`;
  const loops = [1, 2].map(() => spawn("nice", [process.execPath, "-e", loop], { stdio: "ignore" }));
  try {
    await body();
  } finally {
    for (const l of loops) l.kill("SIGKILL");
  }
}

const name = "camera and screen reach full resolution";
export default [{ name, seconds: 90, run: sharp }];
export const busy = [{ name: `${name} on a busy machine`, seconds: 90, run: (ctx) => busily(() => sharp(ctx, ", busy machine")) }];
