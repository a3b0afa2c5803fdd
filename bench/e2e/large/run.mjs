// Real Chromium with the unmodified livekit-client joins the meeting of the scenario visio-150 through a slow uplink, and stays
// while 20 more participants join. Needs root and iproute2.
//
//   node bench/e2e/large/run.mjs --maille bin/maille --out bench/out/browser [--uplink KBIT] [--publish] [-- FLAGS OF bench run]
//
// The exit code is 0 if the targets are met and 2 if not.
import { mkdir } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { launch, open } from "../lib/browser.mjs";
import { Hopeless, until } from "../lib/check.mjs";
import { here, Namespace } from "../lib/namespace.mjs";
import { start } from "../lib/program.mjs";
import { Served } from "../lib/served.mjs";
import { file, site } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";

const ROOM = "large";
const REGIONS = ["paris", "lyon", "marseille"];
const PARTICIPANTS = 150;
const NEWCOMERS = 20;
const TARGET_MS = 5000;
const JOIN_TIMEOUT_MS = 30_000;
const RAMP_TIMEOUT_S = 300;
// The tracks of the last bots reach subscribers with the next negotiation.
const SETTLE_MS = 6000;

const { values: options, positionals: benchFlags } = parseArgs({
  allowPositionals: true,
  options: {
    maille: { type: "string", default: "bin/maille" },
    out: { type: "string", default: "bench/out/browser" },
    uplink: { type: "string", default: "1000" },
    publish: { type: "boolean", default: false },
  },
});
const binary = path.resolve(options.maille);
const ctx = { out: path.resolve(options.out), room: ROOM, undo: [] };

/** Starts bots, and resolves when all have joined. */
async function addBots(served, name, count, args) {
  const targets = REGIONS.map((region) => served.nodes[region].ws).join();
  const bots = start(ctx, name, binary, ["bench", "run", ...args, "--room", ROOM, "--target", targets, "--api-key", served.key.name, "--api-secret", served.key.secret]);
  await until(`${count} bots have joined`, RAMP_TIMEOUT_S, () => {
    if (bots.exitCode !== null) throw new Hopeless(`maille bench run ended early:\n${bots.printed}`);
    return bots.printed.includes(` s  ${count}/${count} `) || bots.printed.trimEnd().split("\n").at(-1);
  });
  await sleep(SETTLE_MS);
}

/** Limits what the namespace sends, with a queue of 300 ms as in a home router. */
async function limitUplink(ns, kbit) {
  const [route] = JSON.parse((await ns.inside("ip", "-json", "route", "show", "default")).stdout);
  await ns.inside("tc", "qdisc", "replace", "dev", route.dev, "root", "tbf", "rate", `${kbit}kbit`, "burst", "8kb", "latency", "300ms");
}

async function measure() {
  await mkdir(ctx.out, { recursive: true });
  const ns = await Namespace.open();
  ctx.undo.push(() => ns.close());
  const served = new Served(binary, ctx.out, here, REGIONS, () => ({ room: {}, region_learning: "off" })); // the default settings of a room
  ctx.undo.push(() => served.kill());
  await served.start(40);
  const web = await site({ "/": file("large/page/index.html"), "/participant.mjs": file("large/page/participant.mjs") }, here);
  ctx.undo.push(() => web.close());
  const browser = await launch({
    // As root, Chromium would raise the priority of its threads and starve the nodes.
    executable: await ns.wrapper(ctx.out, `setpriv --bounding-set=-sys_nice ${process.env.CHROMIUM || "/usr/bin/chromium"}`),
    more: [`--unsafely-treat-insecure-origin-as-secure=${new URL(web.url).origin}`],
  });
  ctx.undo.push(() => browser.close());
  const { page } = await open(browser, "chromium", web.url, ctx.out, { watch: false, viewport: { width: 1280, height: 720 } });
  await limitUplink(ns, options.uplink);

  // Two cores cannot carry both Chromium and the subscriptions of 150 bots, so the bots only publish.
  await addBots(served, "bots", PARTICIPANTS, ["visio-150", "--duration", "10m", "--layout", "none", ...benchFlags]);
  const times = await page.evaluate((o) => globalThis.participant.join(o), {
    url: served.nodes.paris.ws,
    token: token(ROOM, "chromium", {}, served.key),
    microphones: PARTICIPANTS,
    publish: options.publish,
    timeoutMs: JOIN_TIMEOUT_MS,
  });
  console.log(`joined; milliseconds until ${JSON.stringify(times)}`);
  const counters = async () => ({ ...(await page.evaluate(() => globalThis.participant.counters())), at: Date.now() });
  const before = await counters();
  await addBots(served, "newcomers", NEWCOMERS, [file("large/newcomers.yaml")]);
  return { times, before, after: await counters() };
}

/** Prints the figures, and returns whether all targets are met. */
function report({ times, before, after }) {
  const seconds = (after.at - before.at) / 1000;
  const growth = (counter) => after.videos.map((v, i) => v[counter] - (before.videos[i]?.[counter] ?? 0));
  const range = (values) => `${Math.min(...values).toFixed(1)} to ${Math.max(...values).toFixed(1)}`;
  const timed = (what, ms) => [ms !== null && ms <= TARGET_MS, `${what} after ${ms ?? `more than ${JOIN_TIMEOUT_MS}`} ms (target ${TARGET_MS} ms)`];
  const checks = [
    timed(`all ${PARTICIPANTS} microphones subscribed`, times.audio),
    timed("nine videos decoded", times.video),
    [after.reconnects.length === 0, `reconnects: ${after.reconnects.join(", ") || "none"}`],
    [after.microphones === PARTICIPANTS + NEWCOMERS, `${after.microphones} of ${PARTICIPANTS + NEWCOMERS} microphones after the newcomers joined`],
    [after.audioEnergy > before.audioEnergy, "speech was played while they joined"],
    [Math.min(...growth("frames")) > 0, `each video meanwhile: ${range(growth("frames").map((n) => n / seconds))} fps, frozen for ${range(growth("frozenSeconds"))} of ${seconds.toFixed(0)} s`],
  ];
  console.log(`uplink ${options.uplink} kbit/s, offer ${Math.round(after.offerBytes / 1000)} kB, video heights ${after.videos.map((v) => v.height).join(" ")}`);
  for (const [met, text] of checks) console.log(`${met ? "met   " : "MISSED"}  ${text}`);
  return checks.every(([met]) => met);
}

try {
  process.exitCode = report(await measure()) ? 0 : 2;
} finally {
  for (const undo of ctx.undo.reverse()) await undo();
}
