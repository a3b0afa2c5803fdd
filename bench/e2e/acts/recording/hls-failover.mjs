// hls.js follows the playlist of a recording from its start to its end, while the recording node is killed and another
// node continues the playlist in a shared directory.
import { readFile } from "node:fs/promises";
import path from "node:path";
import { EgressClient, EgressStatus, EncodingOptions, SegmentedFileOutput } from "livekit-server-sdk";
import { open } from "../../lib/browser.mjs";
import { assert, Hopeless, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need } from "../../lib/program.mjs";
import { file } from "../../lib/site.mjs";
import { standing } from "../../lib/standing.mjs";

const FPS = 10;
const MIN_DECODED_SHARE = 0.9;

/** Runs in the page: plays a playlist from its start, and notes in window.player what happens. */
function play(url) {
  const { Hls } = window;
  const video = document.body.appendChild(Object.assign(document.createElement("video"), { muted: true, autoplay: true, defaultPlaybackRate: 2 }));
  const hls = new Hls({ startPosition: 0 });
  const decoded = () => video.getVideoPlaybackQuality().totalVideoFrames;
  const played = () => Array.from({ length: video.played.length }, (_, i) => video.played.end(i) - video.played.start(i)).reduce((a, b) => a + b, 0);
  const errors = [];
  let beforeDiscontinuity;
  hls.on(Hls.Events.ERROR, (_, { details, fatal }) => errors.push({ details, fatal }));
  hls.on(Hls.Events.FRAG_CHANGED, (_, { frag }) => {
    if (frag.cc > 0) beforeDiscontinuity ??= decoded();
  });
  window.player = () => ({ ended: video.ended, played: played(), frames: [beforeDiscontinuity, decoded() - beforeDiscontinuity], errors });
  hls.loadSource(url);
  hls.attachMedia(video);
}

/** Returns the seconds of media in each stretch of a playlist between discontinuities. */
const stretches = (playlist) => playlist.split("#EXT-X-DISCONTINUITY\n").map((part) => [...part.matchAll(/#EXTINF:([\d.]+)/g)].reduce((sum, m) => sum + Number(m[1]), 0));

async function enter(ctx, deployment, name, region, rgb) {
  const who = { name, url: `${deployment.nodes[region].ws}?region=${region}`, region };
  ctx.people[name] = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, who, { publish: false });
  await ctx.people[name].ask(10, "paint", rgb, 320, 180, { simulcast: false });
}

async function acrossKill(ctx) {
  need("ffmpeg");
  const dir = path.join(ctx.out, ctx.room, "recordings");
  const deployment = await Deployment.start(ctx, { settings: () => ({ drain_s: 1, record: { dir } }) });
  await enter(ctx, deployment, "ada", "paris", [200, 40, 40]);
  const egress = new EgressClient(deployment.nodes.marseille.http, deployment.key.name, deployment.key.secret);
  const segments = new SegmentedFileOutput({ filenamePrefix: "tv/session", playlistName: "all.m3u8", segmentDuration: 1 });
  const encodingOptions = new EncodingOptions({ width: 320, height: 180, framerate: FPS });
  // Only Paris serves the room so far, so it records.
  const { egressId } = await egress.startRoomCompositeEgress(ctx.room, { segments }, { layout: "grid", encodingOptions });
  await enter(ctx, deployment, "lise", "lyon", [40, 200, 40]);

  const viewer = await open(ctx.browser, "viewer", ctx.site.url, ctx.out);
  ctx.undo.push(() => viewer.close());
  await viewer.page.route("**/tv/*", async (route) => route.fulfill({ body: await readFile(path.join(dir, new URL(route.request().url()).pathname)) }));
  await viewer.page.addScriptTag({ path: file("node_modules/hls.js/dist/hls.min.js") });
  const playlist = () => readFile(path.join(dir, "tv/all.m3u8"), "utf8");
  const lasts = (stretch, seconds) => async () => stretches(await playlist())[stretch] >= seconds || playlist();
  await until("the playlist has 2 s", 10, lasts(0, 2));
  await viewer.page.evaluate(play, "/tv/all.m3u8");

  standing.allow({ reconnects: ["ada"] });
  await deployment.crash("paris");
  const before = await playlist();
  await until("the playlist continues after a discontinuity", 10, lasts(1, 1));
  await egress.stopEgress(egressId);
  let seen;
  await until("the player reaches the end", 15, async () => {
    seen = await viewer.page.evaluate(() => window.player());
    if (seen.errors.some((e) => e.fatal)) throw new Hopeless(`hls.js gave up: ${JSON.stringify(seen.errors)}`);
    return seen.ended || seen;
  });

  const after = await playlist();
  assert(after.startsWith(before), `the playlist was\n${before}\nand became\n${after}`);
  const seconds = stretches(after);
  const total = seconds[0] + seconds[1];
  assert(seconds.length === 2 && seen.played > total - 1, `the player played ${seen.played} s of ${seconds} s`);
  // The decoder is ahead of the playback position, so the first count includes a few frames of the second stretch.
  const decoded = seen.frames.every((n) => n > 0) && seen.frames[0] + seen.frames[1] >= MIN_DECODED_SHARE * FPS * total;
  assert(decoded, `the player decoded ${seen.frames} frames of ${seconds} s`);
  ctx.report.figure("HLS frames decoded before and after the kill", `${seen.frames.join(" and ")} of ${seconds.map((s) => Math.round(FPS * s)).join(" and ")}`);

  let info;
  await until("the recording is complete", 5, async () => {
    [info] = await egress.listEgress({ egressId });
    return info.status === EgressStatus.EGRESS_COMPLETE || info.toJson();
  });
  const [result] = info.segmentResults;
  const matches = Number(result.segmentCount) === after.match(/#EXTINF/g).length && Math.abs(Number(result.duration) / 1e9 - total) < 0.01;
  assert(matches && info.segmentResults.length === 1 && !info.error, `${info.toJsonString()} does not describe\n${after}`);
}

export default [{ name: "hls.js plays a playlist from start to end across a kill of the recording node", seconds: 60, run: acrossKill }];
