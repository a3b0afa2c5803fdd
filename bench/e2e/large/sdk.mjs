// Real Chromium with the unmodified livekit-client joins the meeting of the scenario visio-150 through a slow uplink, and stays
// while 20 more participants join. Needs root and iproute2.
//
//   node bench/e2e/run.mjs browser [--uplink KBIT] [--publish] [-- FLAGS OF bench run]
//
// The exit code is 0 if the targets are met and 2 if not.
import { open } from "../lib/browser.mjs";
import { here } from "../lib/namespace.mjs";
import { file, site } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { addBots, deploy, launchInside, limitUplink, PARTICIPANTS, ROOM } from "./meeting.mjs";

const NEWCOMERS = 20;
const TARGET_MS = 5000;
const JOIN_TIMEOUT_MS = 30_000;

async function measure(ctx, options, benchFlags) {
  const { ns, deployment } = await deploy(ctx);
  const web = await site({ "/": file("large/page/index.html"), "/participant.mjs": file("large/page/participant.mjs") }, here);
  ctx.undo.push(() => web.close());
  const browser = await launchInside(ctx, ns, web.url);
  const { page } = await open(browser, "chromium", web.url, ctx.out, { watch: false, viewport: { width: 1280, height: 720 } });
  await limitUplink(ns, options.uplink);

  // Two cores cannot carry both Chromium and the subscriptions of 150 bots, so the bots only publish.
  await addBots(ctx, deployment, "bots", PARTICIPANTS, ["visio-150", "--duration", "10m", "--layout", "none", ...benchFlags]);
  const times = await page.evaluate((o) => globalThis.participant.join(o), {
    url: deployment.nodes.paris.ws,
    token: token(ROOM, "chromium", {}, deployment.key),
    microphones: PARTICIPANTS,
    publish: options.publish,
    timeoutMs: JOIN_TIMEOUT_MS,
  });
  console.log(`joined; milliseconds until ${JSON.stringify(times)}`);
  const counters = async () => ({ ...(await page.evaluate(() => globalThis.participant.counters())), at: Date.now() });
  const before = await counters();
  await addBots(ctx, deployment, "newcomers", NEWCOMERS, [file("large/newcomers.yaml")]);
  return { times, before, after: await counters() };
}

/** Prints the figures, and returns whether all targets are met. */
function report({ times, before, after }, options) {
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

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { uplink: { type: "string", default: "1000" }, publish: { type: "boolean", default: false } },
  async run(ctx, options, benchFlags) {
    ctx.room = ROOM;
    process.exitCode = report(await measure(ctx, options, benchFlags), options) ? 0 : 2;
  },
};
