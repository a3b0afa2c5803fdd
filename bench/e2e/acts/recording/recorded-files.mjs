// A back end records a meeting with LiveKit's own SDK for it, as La Suite Meet does: one file of the room
// with everybody in it, its sound alone, and a participant as the browser sent it and as MP4. Both browsers play them.
import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";
import { EgressClient, EncodedFileOutput, EncodedFileType } from "livekit-server-sdk";
import { nodes } from "../../lib/addresses.mjs";
import { launchFirefox, open } from "../../lib/browser.mjs";
import { assert, until, within } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";
import { need } from "../../lib/program.mjs";
import { site } from "../../lib/site.mjs";

const run = promisify(execFile);
const egress = new EgressClient(nodes.marseille.http, "devkey", "secret");
const COMPLETE = 3;

async function join(ctx) {
  need("ffmpeg");
  for (const who of [
    { name: "ines", url: nodes.paris.ws, region: "paris" },
    { name: "noor", url: nodes.lyon.ws, region: "lyon" },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: false });
    await ctx.people[who.name].do(15, async (c) => {
      // Meet's default: VP9 with layers inside, and VP8 for those who cannot decode it.
      await c.room.localParticipant.setCameraEnabled(true, { resolution: { width: 1280, height: 720 } }, { videoCodec: "vp9", backupCodec: true });
      await c.room.localParticipant.setMicrophoneEnabled(true);
    });
  }
}

const output = (filepath, fileType = EncodedFileType.DEFAULT_FILETYPE) => ({ file: new EncodedFileOutput({ filepath, fileType }) });

/** What ffprobe says of a file, and what ffmpeg complains of when it decodes all of it. */
async function look(file) {
  const { stdout } = await run("ffprobe", ["-v", "error", "-count_frames", "-show_streams", "-show_format", "-of", "json", file]);
  const { streams, format } = JSON.parse(stdout);
  const of = (kind) => streams.find((s) => s.codec_type === kind) ?? {};
  // libvpx shows only the highest of several layers, as browsers do.
  const decoder = of("video").codec_name === "vp9" ? ["-c:v", "libvpx-vp9"] : [];
  // At even times: ffmpeg would round those of the file to the frame rate that it guesses, and complain that some are equal.
  // A change of resolution would restart the filters, and with them the frame count N.
  const input = [...decoder, "-reinit_filter", "0", "-i", file];
  const { stderr } = await run("ffmpeg", ["-v", "error", ...input, "-vf", "scale=64:64,settb=AVTB,setpts=N/(25*TB)", "-r", "25", "-f", "null", "-"]);
  const { stdout: times } = await run("ffprobe", ["-v", "error", "-select_streams", "v", "-show_entries", "packet=pts", "-of", "csv=p=0", file]);
  const ordered = times.split("\n").filter(Boolean).map(Number.parseFloat).every((at, i, all) => i === 0 || at > all[i - 1]);
  return { seconds: Number(format.duration), video: of("video"), audio: of("audio"), complaints: stderr.trim(), ordered };
}

async function record(ctx) {
  const { MP4, OGG } = EncodedFileType;
  const recordings = [
    ["room", await egress.startRoomCompositeEgress(ctx.room, output("e2e/room.mp4", MP4), { layout: "speaker-light" }), "aac", "h264", 1280],
    ["room's sound", await egress.startRoomCompositeEgress(ctx.room, output("e2e/room.ogg", OGG), { audioOnly: true }), "opus"],
    ["participant", await egress.startParticipantEgress(ctx.room, "ines", output("e2e/ines")), "opus", "vp9", 640],
    ["participant as MP4", await egress.startParticipantEgress(ctx.room, "noor", output("e2e/noor.mp4", MP4)), "aac", "h264", 640],
  ];
  await until("the room shows that it is recorded", 8, async () => (await ctx.people.noor.do(5, (c) => c.room.isRecording)) || "no");
  await new Promise((done) => setTimeout(done, 12_000));
  for (const [, { egressId }] of recordings) await egress.stopEgress(egressId);
  for (const person of Object.values(ctx.people)) await person.ask(5, "leave"); // which leaves the processors to ffmpeg
  ctx.files = [];
  for (const [name, { egressId }, sound, video, width = 0] of recordings) {
    let info;
    await until(`the file of the ${name} is there`, 60, async () => {
      [info] = await egress.listEgress({ egressId });
      return info.status === COMPLETE || `${info.status} ${info.error}`;
    });
    const [file] = info.fileResults;
    const took = Number(file.endedAt - file.startedAt) / 1e9;
    const got = await look(file.location);
    ctx.files.push({ location: file.location, seconds: got.seconds, video: Boolean(video) });
    const pictures = video ? `${video} ${got.video.width}x${got.video.height}, ${got.video.nb_read_frames} frames, ` : "";
    ctx.report.figure(`recording of a ${name}`, `${pictures}${sound}, ${got.seconds.toFixed(2)} s`);
    assert(Math.abs(got.seconds - took) < 0.1, `the file has ${got.seconds} s, and was made in ${took} s`);
    assert(got.audio.codec_name === sound && got.video.codec_name === video && (got.video.coded_width ?? 0) >= width, `the file has ${JSON.stringify(got)}`);
    assert(!got.complaints, `ffmpeg says of the ${name}: ${got.complaints.slice(0, 400)}`);
    assert(got.ordered, `pictures of the ${name} have equal times`);
  }
}

/** Runs in a page: plays a file to its end, and decodes its sound. */
async function playToEnd(url) {
  const blob = await (await fetch(url)).blob();
  const el = Object.assign(document.createElement("video"), { src: URL.createObjectURL(blob), muted: true, playbackRate: 4 });
  document.body.replaceChildren(el);
  let seconds; // at the end, Firefox adds the time of the last picture
  await new Promise((resolve, reject) => {
    el.onloadedmetadata = () => (seconds = el.duration);
    el.onended = resolve;
    el.onerror = () => reject(new Error(`${url}: ${el.error.message}`));
    el.play().catch(reject);
  });
  const sound = await new OfflineAudioContext(1, 1, 48_000).decodeAudioData(await blob.arrayBuffer());
  const peak = sound.getChannelData(0).reduce((most, v) => Math.max(most, v), 0);
  return { seconds, frames: el.getVideoPlaybackQuality().totalVideoFrames, peak };
}

async function played(ctx) {
  const url = (file) => `/${path.basename(file.location)}`;
  const files = await site(Object.fromEntries(ctx.files.map((f) => [url(f), f.location])));
  ctx.undo.push(files.close);
  const firefox = await launchFirefox();
  ctx.undo.push(() => firefox.close());
  for (const [name, browser] of [["Chromium", ctx.browser], ["Firefox", firefox]]) {
    const view = await open(browser, `player-${name}`, files.url, ctx.out);
    ctx.guests.push({ view });
    for (const file of ctx.files) {
      const got = await within(`${name} plays ${url(file)}`, 15, view.page.evaluate(playToEnd, url(file)));
      const whole = Math.abs(got.seconds - file.seconds) < 0.1 && got.frames > 0 === file.video && got.peak > 0.01;
      assert(whole, `${name} plays ${JSON.stringify(got)} of ${JSON.stringify(file)}`);
    }
  }
}

export default [
  { name: "two people with VP9 and a microphone", seconds: 60, vital: true, run: join },
  { name: "the room and a participant are recorded", seconds: 150, vital: true, run: record },
  { name: "Chromium and Firefox play each file", seconds: 90, run: played },
];
