// A public session: one request sends a meeting to an RTMP and an SRT server, both ffmpeg, and stores HLS
// segments and images. Meanwhile nodes are killed: first one that only serves the room, then the one that sends.
import { execFile } from "node:child_process";
import { readdir } from "node:fs/promises";
import path from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { EgressClient, EncodingOptions, ImageOutput, SegmentedFileOutput, StreamOutput } from "livekit-server-sdk";
import { assert, Hopeless, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need, start } from "../../lib/program.mjs";
import { standing } from "../../lib/standing.mjs";

const run = promisify(execFile);
const servers = {
  rtmp: { url: "rtmp://127.0.0.1:11935/live/key", listen: ["-listen", 1] },
  srt: { url: "srt://127.0.0.1:19000", listen: ["-mode", "listener"] },
};
const watchSeconds = (ctx) => (ctx.timings ? 60 : 30);
const KILL_AT_S = 8;
const GAP_MS = 100;
// ffmpeg holds the first packets back while it looks at the stream.
const SETTLE_S = 5;
// The server replaces each packet's PTS with the wall-clock time. Arrival times taken in this process would include
// the stalls of its own event loop.
const STAMP_ARRIVAL = ["-bsf", "setts=dts=DTS:pts=time(0)/TB"];

/** Starts a server, which stores what it gets. For video and sound it lists each packet's time in the stream and of its arrival, in ms. */
function receive(ctx, protocol, name = protocol) {
  const file = path.join(ctx.out, `${ctx.room}-${name}.mkv`);
  const copy = (map) => ["-map", map, "-c", "copy", "-flush_packets", 1];
  const { url, listen } = servers[protocol];
  const child = start(ctx, name, "ffmpeg", [
    "-v", "error", "-analyzeduration", "1M", ...listen, "-i", url, ...copy("0"), file,
    "-map", "0:v", ...copy("0:a"), ...STAMP_ARRIVAL, "-max_interleave_delta", 1, "-f", "framecrc", "-",
  ]);
  const tracks = [];
  createInterface(child.stdout).on("line", (line) => {
    const base = line.match(/^#tb (\d): (\d+)\/(\d+)/);
    if (base) tracks[base[1]] = { tick: (1000 * base[2]) / base[3], packets: [] };
    const [index, dts, pts] = line.split(",").map(Number);
    tracks[index]?.packets.push({ at: dts * tracks[index].tick, came: pts * tracks[index].tick });
  });
  const seconds = () => (tracks.length < 2 ? 0 : Math.min(...tracks.map((t) => t.packets.at(-1)?.at ?? 0)) / 1000);
  const has = (s) => until(`the ${protocol} server has ${s} s`, s + 10, () => {
    if (child.exitCode !== null) throw new Hopeless(`the ${protocol} server has ended: ${child.printed.slice(-300)}`);
    return seconds() >= s || `${seconds()} s`;
  });
  return { protocol, child, file, tracks, has };
}

const longestStep = (times) => Math.max(...times.slice(1).map((t, i) => t - times[i]));

async function enter(ctx, name, region, rgb) {
  const who = { name, url: `${ctx.deployment.nodes[region].ws}?region=${region}`, region };
  const person = (ctx.people[name] = await Person.enter({ ...ctx, key: ctx.deployment.key }, ctx.room, who, { publish: false }));
  await person.ask(10, "paint", rgb, 320, 180, { simulcast: false });
  return person;
}

async function begin(ctx) {
  need("ffmpeg");
  ctx.stored = path.join(ctx.out, ctx.room, "recordings");
  const deployment = (ctx.deployment = await Deployment.start(ctx, {
    settings: ({ region }) => ({ drain_s: 1, record: { dir: path.join(ctx.stored, region) } }),
  }));
  const chair = await enter(ctx, "chair", "paris", [200, 40, 40]);
  await chair.ask(10, "microphone", true);
  await chair.ask(5, "hum", 440);
  ctx.receivers = Object.keys(servers).map((protocol) => receive(ctx, protocol));
  ctx.egress = new EgressClient(deployment.nodes.marseille.http, deployment.key.name, deployment.key.secret);
  // Only Paris serves the room so far, so it records.
  const outputs = {
    stream: new StreamOutput({ urls: [servers.rtmp.url] }),
    segments: new SegmentedFileOutput({ filenamePrefix: "tv/session", playlistName: "all.m3u8", livePlaylistName: "now.m3u8" }),
    images: new ImageOutput({ filenamePrefix: "stills/session", captureInterval: 10 }),
  };
  const encodingOptions = new EncodingOptions({ width: 640, height: 360, framerate: 30 });
  ctx.egressId = (await ctx.egress.startRoomCompositeEgress(ctx.room, outputs, { layout: "grid", encodingOptions })).egressId;
  await ctx.egress.updateStream(ctx.egressId, [servers.srt.url]);
  await enter(ctx, "lise", "lyon", [40, 200, 40]);
  await enter(ctx, "marc", "marseille", [40, 40, 200]);
}

async function withoutGap(ctx) {
  for (const r of ctx.receivers) await r.has(KILL_AT_S);
  standing.allow({ reconnects: ["lise"] });
  await ctx.deployment.crash("lyon");
  await ctx.egress.updateLayout(ctx.egressId, "single-speaker");
  for (const r of ctx.receivers) await r.has(watchSeconds(ctx) + SETTLE_S);
  for (const { protocol, tracks, file } of ctx.receivers) {
    const watched = tracks.map((t) => t.packets.filter((p) => p.at > SETTLE_S * 1000));
    const gap = (field) => Math.max(...watched.map((packets) => longestStep(packets.map((p) => p[field]))));
    assert(gap("at") <= GAP_MS, `${gap("at")} ms are missing in the ${protocol} stream`);
    ctx.report.measure(`${protocol}: longest time between two packets of a track`, gap("came"), "ms");
    const { stderr } = await run("ffmpeg", ["-ss", `${SETTLE_S}`, "-i", file, "-vn", "-af", "silencedetect=n=-40dB:d=0.02,volumedetect", "-f", "null", "-"]);
    assert(/Video: h264.*640x360/.test(stderr) && /Audio: aac/.test(stderr), `the ${protocol} stream is not H.264 and AAC: ${stderr}`);
    assert(Number(stderr.match(/mean_volume: (\S+)/)[1]) > -30, `the chair is not heard in the ${protocol} stream`);
    const silences = [...stderr.matchAll(/silence_duration: (\S+)/g)].map((m) => m[1] * 1000);
    const silent = silences.reduce((sum, ms) => sum + ms, 0);
    assert(silent < (watchSeconds(ctx) * 1000) / 2, `the chair is silent for ${silent} ms of the ${protocol} stream`);
    ctx.report.measure(`${protocol}: longest silence of the speaker`, Math.max(0, ...silences), "ms");
  }
}

async function stored(ctx) {
  const dir = path.join(ctx.stored, "paris");
  const segments = (await readdir(path.join(dir, "tv"))).filter((f) => f.endsWith(".ts"));
  assert(segments.length >= Math.floor(watchSeconds(ctx) / 4) - 1, `${watchSeconds(ctx)} s have the segments ${segments}`);
  const images = (await readdir(path.join(dir, "stills"))).filter((f) => f.endsWith(".jpeg"));
  assert(images.length >= watchSeconds(ctx) / 10, `${watchSeconds(ctx)} s have the images ${images}`);
  // The mean colour of the newest picture is the speaker's, since UpdateLayout.
  await until("the live playlist shows the speaker alone", 10, async () => {
    const mean = ["-frames:v", "1", "-vf", "scale=1:1:flags=area", "-pix_fmt", "rgb24", "-f", "rawvideo", "-"];
    const { stdout: [r, g, b] } = await run("ffmpeg", ["-v", "error", "-i", path.join(dir, "tv/now.m3u8"), ...mean], { encoding: "buffer", timeout: 20_000 });
    return (r > 150 && g < 70 && b < 70) || [r, g, b];
  });
}

async function continued(ctx) {
  await ctx.deployment.restart("lyon");
  standing.allow({ reconnects: ["chair"] });
  await ctx.deployment.crash("paris");
  const killed = Date.now();
  const again = [];
  for (const { child, protocol } of ctx.receivers) { // ffmpeg takes one connection only
    child.kill("SIGKILL");
    await child.ended;
    again.push(receive(ctx, protocol, `${protocol}-again`));
  }
  for (const r of again) {
    await r.has(2);
    ctx.report.figure(`${r.protocol}: back after its node was killed`, `${((r.tracks[0].packets[0].came - killed) / 1000).toFixed(1)} s`);
  }
  await ctx.egress.stopEgress(ctx.egressId);
}

export default [
  { name: "a meeting of three regions goes live", seconds: 60, vital: true, run: begin },
  { name: "RTMP and SRT servers get a stream without a gap while a node is killed", seconds: 90, vital: true, run: withoutGap },
  { name: "HLS and images are stored meanwhile, in the newest layout", seconds: 20, run: stored },
  { name: "another node continues the streams of one that is killed", seconds: 60, run: continued },
];
