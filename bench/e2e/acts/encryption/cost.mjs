// What encryption costs, against the same meeting without it. The two alternate in one run.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { breathlessMicrophone } from "../timings/group-move.mjs";
import { Rig, converse, deploy, leave, shareKey, timeToHear } from "./rig.mjs";

const ROUNDS = 5;
/** In ms. The bandwidth estimate settles before a measurement. */
const SETTLE_TIME = 6000, MEASURE_TIME = 6000;
const NEWCOMER_LIMIT = 500, RATIO_LIMIT = 1.1;

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/** Runs in the page. Returns totals of what it has received. */
async function receivedTotals({ session }) {
  const rows = [...(await session.subscriber.pc.getStats()).values()];
  const sum = (type, field) => rows.reduce((total, row) => total + (row.type === type ? row[field] ?? 0 : 0), 0);
  const inbound = (field) => sum("inbound-rtp", field);
  return {
    bytes: sum("transport", "bytesReceived"), frames: inbound("framesDecoded"), freezes: inbound("freezeCount"),
    concealed: inbound("concealedSamples"), samples: inbound("totalSamplesReceived"),
    keyframeRequests: inbound("pliCount"),
  };
}

const difference = (after, before) => Object.fromEntries(Object.keys(after).map((k) => [k, after[k] - before[k]]));

/** Returns the CPU time of a browser's processes in seconds. */
async function cpuOf(browser) {
  const session = await browser.newBrowserCDPSession();
  const { processInfo } = await session.send("SystemInfo.getProcessInfo");
  await session.detach();
  return processInfo.reduce((sum, { cpuTime }) => sum + cpuTime, 0);
}

async function sample(pair, browser, settleTime) {
  const totals = async () => ({ ...await pair[0].do(5, receivedTotals), cpu: await cpuOf(browser), ms: Date.now() });
  await sleep(settleTime);
  const before = await totals();
  await sleep(MEASURE_TIME);
  const { bytes, cpu, frames, ms } = difference(await totals(), before);
  return { kbps: (8 * bytes) / ms, cpu: (1e6 * cpu) / ms, fps: (1000 * frames) / ms };
}

async function start(ctx) {
  const chromiumFlags = [await breathlessMicrophone(ctx.out), "--use-fake-device-for-media-stream=fps=25"];
  ctx.deployment = await deploy(ctx, { chromiumFlags });
}

async function measureLoad(ctx) {
  const { deployment } = ctx, browser = await deployment.chromium(), samples = [];
  for (const encrypted of Array(ROUNDS).fill([false, true]).flat()) {
    const { meeting: { guest: link } } = await Rig.open(deployment, encrypted), pair = [];
    for (const [name, region] of [["Ada", "paris"], ["Ben", "lyon"]]) {
      pair.push(await deployment.enter({ name, region, link, browser: "chromium", client: "page" }));
    }
    for (const [load, input] of [["audio alone", "microphone"], ["cameras on", "camera"]]) {
      await all(pair.map((person) => person.ask(5, input, true)));
      const settleTime = input === "camera" ? SETTLE_TIME : SETTLE_TIME / 3;
      samples.push({ load, encrypted, ...await sample(pair, browser, settleTime) });
    }
    for (const person of pair) await leave(ctx, person);
  }
  for (const load of ["audio alone", "cameras on"]) {
    for (const [field, unit] of [["kbps", "kbit/s"], ["cpu", "ms of CPU per s"], ["fps", "frames/s"]]) {
      const [clear, sealed] = [false, true].map((encrypted) =>
        samples.filter((s) => s.load === load && s.encrypted === encrypted).map((s) => Math.round(s[field])));
      const ratio = median(sealed.map((value, round) => value / clear[round])); // the machine's speed drifts
      if (ratio) ctx.report.figure(`encryption: ${load}, ${unit}`, `${sealed} against ${clear}: × ${ratio.toFixed(2)}`);
      if (load === "cameras on" && field === "kbps") assert(ratio <= RATIO_LIMIT, `it takes ${ratio} times the bits`);
    }
  }
}

async function measureJoins(ctx) {
  const delays = { true: [], false: [] }, quality = {};
  for (const encrypted of [false, true]) {
    const rig = await Rig.open(ctx.deployment, encrypted);
    const pair = [await rig.speak("Ada"), await rig.speak("Ben", { region: "lyon" })];
    await converse(pair);
    await sleep(SETTLE_TIME);
    const before = await pair[1].do(5, receivedTotals);
    for (let round = 0; round < ROUNDS; round++) {
      const { person: newcomer, ms } = await timeToHear(rig, "Newcomer", pair[0].tone);
      delays[encrypted].push(ms);
      await leave(ctx, newcomer);
      if (encrypted) await shareKey(pair);
      else await until("the newcomer has left", 5, () => pair[0].do(5, ({ session }) => session.roster.count === 2));
    }
    quality[encrypted] = difference(await pair[1].do(5, receivedTotals), before);
    for (const person of pair) await leave(ctx, person);
  }
  const describe = ({ concealed, samples, freezes, keyframeRequests }) =>
    `${((100 * concealed) / samples).toFixed(2)}% concealed, ${freezes} freezes, ${keyframeRequests} keyframe requests`;
  ctx.report.figure("encryption: from Join to the first audio, ms", `${delays.true} against ${delays.false}`);
  ctx.report.figure("encryption: through 10 changes of key",
    `${describe(quality.true)} against ${describe(quality.false)}`);
  assert(median(delays.true) - median(delays.false) <= NEWCOMER_LIMIT, "a newcomer waits too long");
  assert(quality.true.keyframeRequests <= quality.false.keyframeRequests, "a change of key has broken a video");
}

export default {
  name: "encryption-cost",
  cases: [
    { name: "three nodes start", vital: true, run: start },
    { name: "a newcomer hears the call at most 0.5 s later, and the others notice nothing", run: measureJoins },
    { name: "with cameras on, it takes at most 10% more bits; its CPU time is a figure", run: measureLoad },
  ].map((step) => ({ seconds: 90, ...step })),
};
