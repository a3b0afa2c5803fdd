// A client whose path to its node is narrow, in a network namespace of its own, and
// one behind a firewall that lets no UDP pass. The nodes listen on the near end of a
// virtual cable, the publisher is in another region.
import { launch } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { here, Namespace } from "../../lib/namespace.mjs";
import { Person } from "../../lib/people.mjs";
import { site } from "../../lib/site.mjs";
import { standing } from "../../lib/standing.mjs";

const KBIT = 500;
const TOP = 540;
const KEY = "bea/camera";
// The percentage of concealed audio that is reached only if audio queues behind video.
const WAITS = 25;
// The seconds on the highest layer, out of STEADY_S, that are reached only if a probe never ends.
const STUCK_S = 5;
const STEADY_S = 8;

async function enter(ctx) {
  const ns = await Namespace.open();
  ctx.undo.push(() => ns.close());
  ctx.ns = ns;
  const deployment = await Deployment.start(ctx, {
    address: here,
    regions: ["paris", "lyon"],
    settings: () => ({ region_learning: "off" }),
  });
  const page = await site({}, here);
  ctx.undo.push(async () => page.close());
  const browser = await launch({
    executable: await ns.wrapper(ctx.out, process.env.CHROMIUM || "/usr/bin/chromium"),
    more: [`--unsafely-treat-insecure-origin-as-secure=${new URL(page.url).origin}`],
  });
  ctx.undo.push(() => browser.close());
  const { key, nodes } = deployment;
  const outside = { ...ctx, key };
  const inside = { ...ctx, key, site: page, browser };
  Object.assign(ctx, { inside, deployment });
  ctx.people.bea = await Person.enter(outside, ctx.room, { name: "bea", url: nodes.lyon.ws, region: "lyon" }, { publish: false });
  await ctx.people.bea.ask(10, "microphone", true);
  // Noise, so that every layer takes the bits it may; 180, 360 and 540 lines.
  await ctx.people.bea.ask(15, "paint", null, 960, TOP, { videoCodec: "vp8", fps: 12, videoEncoding: { maxBitrate: 1_200_000, maxFramerate: 12 } });
  ctx.people.vic = await Person.enter(inside, ctx.room, { name: "vic", url: nodes.paris.ws, region: "paris" }, { publish: false });
}

const row = async (ctx) => {
  const all = await ctx.people.vic.received();
  return { video: all[KEY] ?? {}, audio: all["bea/microphone"] ?? {} };
};

/** Waits for new frames of a height; says after how long. */
async function height(ctx, what, seconds, ok) {
  const t0 = Date.now();
  let frames = (await row(ctx)).video.frames ?? 0;
  let last;
  await until(what, seconds, async () => {
    const { video } = await row(ctx);
    last = { height: video.height, frames: video.frames };
    const fresh = video.frames > frames;
    frames = video.frames;
    return (fresh && ok(video.height)) || last;
  });
  return Date.now() - t0;
}

/** How many of the coming seconds the highest layer is shown. */
async function highest(ctx, seconds) {
  const t0 = Date.now();
  let shown = 0;
  for (let last = t0; last - t0 < 1000 * seconds; ) {
    await new Promise((r) => setTimeout(r, 250));
    const now = Date.now();
    if ((await row(ctx)).video.height === TOP) shown += now - last;
    last = now;
  }
  return shown / 1000;
}

async function squeeze(ctx) {
  await height(ctx, `vic gets ${TOP} lines while there is room`, 30, (h) => h === TOP);
  await until("vic has played a second of audio", 10, async () => (await row(ctx)).audio.samples >= 48_000);
  const before = (await row(ctx)).audio;
  await ctx.ns.narrow(KBIT);
  let back;
  try {
    const down = await height(ctx, `vic gets the lowest layer through ${KBIT} kbit/s`, 10, (h) => h > 0 && h <= 180);
    ctx.report.measure("congested link: time to the lowest layer", down / 1000, "s");
    // Long enough that a queue which only grows would show.
    const tried = await highest(ctx, STEADY_S);
    const { audio, video } = await row(ctx);
    const concealed = (100 * (audio.concealed - audio.silent - (before.concealed - before.silent))) / (audio.samples - before.samples);
    ctx.report.measure("congested link: concealed audio", concealed, "%");
    assert(concealed < WAITS, `${concealed.toFixed(1)} % of the sound was made up: ${JSON.stringify({ before, audio })}`);
    ctx.report.figure(`path narrowed to ${KBIT} kbit/s: after eight seconds`, `${video.height} lines`);
    ctx.report.measure("congested link: time on the highest layer", tried, "s");
    assert(tried < STUCK_S, `the highest layer was sent for ${tried} of ${STEADY_S} s through ${KBIT} kbit/s`);
    await height(ctx, "vic gets a lower layer", 10, (h) => h > 0 && h <= 360);
  } finally {
    await ctx.ns.wide();
    back = await height(ctx, `vic gets ${TOP} lines again`, 30, (h) => h === TOP);
  }
  ctx.report.measure("recovered link: time to the highest layer", back / 1000, "s");
}

async function tcp(ctx) {
  await ctx.people.vic.ask(8, "leave");
  await ctx.people.vic.close();
  delete ctx.people.vic;
  standing.allow({ tcp: ["tim", "tom"] });
  await ctx.ns.forbidUDP(true);
  try {
    for (const v0 of [false, true]) {
      const name = v0 ? "tom" : "tim";
      const p = await Person.enter(ctx.inside, ctx.room, { name, url: ctx.deployment.nodes.paris.ws, region: "paris", v0 });
      ctx.people[name] = p;
      await until(`${name} sees and hears bea without UDP`, 15, async () => {
        const all = await p.received();
        return (all[KEY]?.frames > 10 && all["bea/microphone"]?.energy > 0) || all;
      });
      await until(`bea sees ${name}`, 15, async () => (await ctx.people.bea.received())[`${name}/camera`]?.frames > 10 || (await ctx.people.bea.received()));
      const list = await p.ask(5, "transports");
      assert(list.length === p.joined.peers && list.every((t) => t.protocol === "tcp"), `${name}: ${JSON.stringify(list)}`);
    }
  } finally {
    await ctx.ns.forbidUDP(false);
  }
}

export default [
  { name: "a client in a namespace of its own", seconds: 90, run: enter, vital: true },
  { name: `${KBIT} kbit/s keep the sound and the lowest layer, and all comes back`, seconds: 100, run: squeeze },
  { name: "media passes by TCP where UDP does not", seconds: 70, run: tcp },
];
