// Three regions grow from 3 nodes to 9 and shrink to 3 during two meetings and a recording. Machines are only started
// and terminated, oldest first, and their disks are deleted.
import { once } from "node:events";
import { mkdir, rm, writeFile } from "node:fs/promises";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { EgressClient, EgressStatus, EncodedFileOutput, SipClient } from "livekit-server-sdk";
import { launch } from "../lib/browser.mjs";
import { assert, until } from "../lib/check.mjs";
import { need, start } from "../lib/program.mjs";
import { GATEWAY, LAN, run } from "./lan.mjs";
import { assertNobodyDropped, enter, mediaFlows } from "./meeting.mjs";

const REGIONS = ["paris", "lyon", "brest"];
const MEETINGS = { standup: { ada: "paris", blaise: "lyon" }, review: { cleo: "brest", dora: "brest" } };
const SEEDS = "nodes.maille.test";
const S3 = `http://${GATEWAY}:8333`;
const WEBHOOK_PORT = 8000;
const COMMIT_INTERVAL_MS = 250;

const client = (ctx, Client) => new Client(`http://${ctx.lan.running.findLast((m) => m.name).address}:7880`, ctx.key.name, ctx.key.secret);

async function startStorage(ctx) {
  const weed = process.env.WEED || "weed";
  need(weed, "SeaweedFS; set WEED to its binary");
  const dir = path.join(ctx.lan.dir, "s3");
  await mkdir(dir);
  const actions = ["Admin", "Read", "Write", "List", "Tagging"];
  const identities = [{ name: "anonymous", actions }, { name: "maille", actions, credentials: [{ accessKey: "maille", secretKey: ctx.key.secret }] }];
  await writeFile(path.join(dir, "s3.json"), JSON.stringify({ identities }));
  start(ctx, "s3", "env", [
    "-C", dir, weed, "server", "-dir=.", `-ip=${GATEWAY}`, "-master.volumeSizeLimitMB=64", "-volume.max=30",
    "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
  ]);
}

/** The backend fails until ctx.webhooks is set, so every event must outlive the node that produced it. */
async function startBackend(ctx) {
  const server = http.createServer(async (req, res) => {
    const event = await json(req).catch(() => ({}));
    ctx.webhooks?.push(`${event.event} ${event.participant?.identity ?? ""}`.trim());
    res.writeHead(ctx.webhooks ? 200 : 503).end();
  });
  await once(server.listen(WEBHOOK_PORT, GATEWAY), "listening");
  ctx.undo.push(async () => server.close());
}

/** Starts one machine for each entry of regions, all at the same time. */
async function launchMachines(ctx, regions) {
  const added = [];
  while (added.length < regions.length) added.push(await ctx.lan.addMachine());
  await ctx.lan.resolve(SEEDS, ctx.lan.machines);
  added.forEach((machine, i) => machine.start(ctx.images[regions[i]]));
}

/** Changes a dispatch rule, which needs a quorum, until the returned function is called. */
function probeQuorum(ctx) {
  const result = { commits: 0, slowest: 0, failures: [] };
  const stop = new AbortController();
  const probing = (async () => {
    while (!stop.signal.aborted) {
      const started = Date.now();
      await client(ctx, SipClient).createSipDispatchRule({ type: "direct", roomName: "probe", pin: String(100_000 + result.commits++) })
        .catch((err) => result.failures.push(String(err)));
      result.slowest = Math.max(result.slowest, Date.now() - started);
      await sleep(COMMIT_INTERVAL_MS);
    }
    return result;
  })();
  return () => {
    stop.abort();
    return probing;
  };
}

async function meetingsContinue(ctx) {
  await Promise.all(Object.values(MEETINGS).map((names) => mediaFlows(Object.keys(names).map((name) => ctx.people[name]))));
  await assertNobodyDropped(Object.values(ctx.people));
}

async function recordingIs(ctx, status) {
  await until(`the recording is ${EgressStatus[status]}`, 10, async () => {
    [ctx.recording] = await client(ctx, EgressClient).listEgress({ roomName: "standup" });
    return ctx.recording?.status === status || ctx.recording?.toJson();
  });
}

async function begin(ctx) {
  ctx.lan = await LAN.open(ctx);
  await Promise.all([startStorage(ctx), startBackend(ctx)]);
  ctx.images = {};
  for (const region of REGIONS) {
    ctx.images[region] = await ctx.lan.image(region, {
      seeds: [`${SEEDS}:7946`], webhook: { urls: [`http://${GATEWAY}:${WEBHOOK_PORT}/`] },
      record: { s3: { bucket: "meetings", endpoint: S3, region: "us-east-1", force_path_style: true, access_key: "maille", secret: ctx.key.secret } },
    });
  }
  await launchMachines(ctx, REGIONS);
  await ctx.lan.settled(3);
  await ctx.lan.balance();
  ctx.browser = await launch();
  ctx.undo.push(() => ctx.browser.close());
  await Promise.all(Object.entries(MEETINGS).flatMap(([room, names]) =>
    Object.entries(names).map(([name, region]) => enter(ctx, room, name, `ws://${GATEWAY}:7880?region=${region}`))));
  await until("the bucket is created", 10, () => fetch(`${S3}/meetings`, { method: "PUT" }).then((res) => res.ok || res.text(), String));
  await client(ctx, EgressClient).startParticipantEgress("standup", "ada", { file: new EncodedFileOutput({ filepath: "standup.webm" }) });
  await recordingIs(ctx, EgressStatus.EGRESS_ACTIVE);
  ctx.recordedFrom = Date.now();
  ctx.stopProbe = probeQuorum(ctx);
  ctx.undo.push(ctx.stopProbe);
  await meetingsContinue(ctx);
}

async function scaleOut(ctx) {
  const started = Date.now();
  await launchMachines(ctx, [...REGIONS, ...REGIONS]);
  await Promise.all(ctx.lan.running.map((m) => m.ready()));
  ctx.report.measure("six new nodes are ready after", (Date.now() - started) / 1000, "s");
  await ctx.lan.settled(5);
  await meetingsContinue(ctx);
}

/** Terminates the oldest machines together. */
async function scaleIn(ctx, count, voters) {
  const started = Date.now();
  await Promise.all(ctx.lan.running.slice(0, count).map(async (machine) => {
    await machine.stop();
    await rm(machine.dir, { recursive: true });
  }));
  ctx.report.measure(`${count} nodes have left after`, (Date.now() - started) / 1000, "s");
  await ctx.lan.resolve(SEEDS, ctx.lan.running);
  await ctx.lan.settled(voters);
  await meetingsContinue(ctx);
}

async function checkQuorum(ctx) {
  const { commits, slowest, failures } = await ctx.stopProbe();
  ctx.report.figure("Raft commits", `${commits}, the slowest in ${slowest} ms`);
  assert(failures.length === 0, `commits failed: ${failures}`);
}

async function checkRecording(ctx) {
  const expected = (Date.now() - ctx.recordedFrom) / 1000;
  await client(ctx, EgressClient).stopEgress(ctx.recording.egressId);
  await recordingIs(ctx, EgressStatus.EGRESS_COMPLETE);
  const files = ctx.recording.fileResults.map((f) => f.filename);
  assert(files.length === 1, `the recording has the files ${files}`);
  const frames = await run("ffprobe", "-v", "error", "-select_streams", "v", "-show_entries", "frame=pts_time", "-of", "csv=p=0", `${S3}/meetings/${files[0]}`);
  const times = frames.trim().split(/\s+/).map(parseFloat);
  const gap = Math.max(...times.slice(1).map((t, i) => t - times[i]));
  ctx.report.figure("recording", `${times.at(-1).toFixed(1)} s of ${expected.toFixed(1)} s, longest gap ${gap.toFixed(1)} s`);
  assert(times.at(-1) > 0.9 * expected, "the recording ends early");
}

async function checkWebhooks(ctx) {
  const want = ["room_started", "egress_started", "egress_ended", ...Object.keys(ctx.people).map((name) => `participant_joined ${name}`)];
  ctx.webhooks = [];
  await until("the backend has all events", 15, () => want.every((event) => ctx.webhooks.includes(event)) || ctx.webhooks);
  assert(!Object.keys(ctx.people).some((name) => ctx.webhooks.includes(`participant_left ${name}`)), `the backend received ${ctx.webhooks}`);
}

async function restart(ctx) {
  const [machine] = ctx.lan.running;
  const { name } = machine;
  await machine.stop();
  const stopped = (await ctx.lan.running[0].status()).nodes.find((n) => n.name === name);
  assert(stopped?.raft === "voter", `while it restarts, ${name} is ${stopped?.raft}`);
  machine.start();
  await ctx.lan.settled(3);
  assert(machine.name === name, `${name} restarted as ${machine.name}`);
  await meetingsContinue(ctx);
  console.log(await machine.cli("status"), await machine.cli("keys", "list"));
}

export default {
  allow: { reconnects: Object.values(MEETINGS).flatMap(Object.keys) },
  cases: [
    { name: "three machines form a cluster, with two meetings and a recording", seconds: 60, vital: true, run: begin },
    { name: "six more start together", seconds: 30, vital: true, run: scaleOut },
    { name: "four are terminated together, including the first three", seconds: 30, vital: true, run: (ctx) => scaleIn(ctx, 4, 5) },
    { name: "two more are terminated together", seconds: 30, vital: true, run: (ctx) => scaleIn(ctx, 2, 3) },
    { name: "every commit found a quorum", seconds: 5, run: checkQuorum },
    { name: "the recording is one complete file", seconds: 20, run: checkRecording },
    { name: "the pending webhooks arrive", seconds: 20, run: checkWebhooks },
    { name: "a restarted node keeps its name and its vote", seconds: 30, run: restart },
  ],
};
