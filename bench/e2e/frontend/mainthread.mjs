// Measures the page's main-thread time in a large meeting on a slow CPU, and how soon it shows a click on Mute.
// bench/README.md describes the method. It knows only element IDs, so that it can drive any release.
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { median } from "../../../node/web/page/client/regions.js";
import { open } from "../lib/browser.mjs";
import { assert, Hopeless, until } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { start } from "../lib/program.mjs";
import { file } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";

/** The releases take turns in each round. */
const RELEASES = ["older", "current"], ROUNDS = 2;
/** crowd.yaml has all participants except the viewer and the chat's writer. */
const PARTICIPANTS = 150, BOTS = PARTICIPANTS - 2, TILES = 16;
/** The viewer's tile has no video, and the tile of a new speaker gets its video a little later. */
const MIN_VIDEOS = 12;
/** It holds 16 tiles beside a panel. */
const VIEWPORT = { width: 1600, height: 900 };
const CPU_SLOWDOWN = 4;
/** A multiple of the older release's time. Two equal pages can differ by 10%. */
const TIME_LIMIT = 1.1;
/** In ms. A measurement covers a whole number of the speaking turns in crowd.yaml. */
const CHAT_INTERVAL = 250, SETTLE_TIME = 1000, MEASUREMENT_TIME = 8000;
/** For each panel and visit. The interval, in ms, is no multiple of the chat's, so clicks meet all of its phases. */
const CLICKS = 8, CLICK_INTERVAL = 310;
/** The goal, in ms. */
const CLICK_LIMIT = 100;
/** By ID, in the order of a visit. */
const PANELS = { people: "participant list", chat: "chat" };
/** Those of CDP's Performance.getMetrics. A task also includes painting, garbage collection and WebRTC's callbacks. */
const METRICS = {
  script: "ScriptDuration", style: "RecalcStyleDuration", layout: "LayoutDuration", tasks: "TaskDuration",
};

async function startMeeting(ctx) {
  const deployment = ctx.deployment = await Deployment.start(ctx, {
    regions: RELEASES, binaries: { older: ctx.older }, clientSites: ["chromium"], pathOf: () => ({ rtt: 2 }),
  });
  const { network, nodes, key } = deployment;
  // In the node's own site, their traffic bypasses the network emulator.
  const [program, ...args] = network.sites.current.command(ctx.binary, "bench", "run", file("frontend/crowd.yaml"),
    "--room", ctx.room, "--target", nodes.current.ws, "--api-key", key.name, "--api-secret", key.secret);
  const bots = start(ctx, "bots", program, args);
  const writer = await deployment.enter({
    name: "writer", browser: "chromium", client: "1pc", region: "current", connect: { autoSubscribe: false },
  });
  await until(`${BOTS} bots have joined`, 60, () => {
    if (bots.exitCode !== null) throw new Hopeless(`maille bench run ended early:\n${bots.printed}`);
    return bots.printed.includes(` s  ${BOTS}/${BOTS} `) || bots.printed.trimEnd().split("\n").at(-1);
  });
  await writer.view.page.evaluate((interval) => {
    window.written = 0;
    setInterval(() => {
      window.client.sendText(`Message ${++window.written}: could you go back to the slide with the budget, please?`);
    }, interval);
  }, CHAT_INTERVAL);
}

/** Runs in the page. For each click on the microphone button, it adds the time until that is painted to clickTimes. */
function timeClicks() {
  const label = () => document.getElementById("microphone").textContent;
  // A ResizeObserver is first called after all of a frame's animation callbacks, and a message arrives after the paint.
  const beforePaint = () => new Promise((resolve) => requestAnimationFrame(() => {
    new ResizeObserver((_, observer) => resolve(observer.disconnect())).observe(document.documentElement);
  }));
  const afterPaint = () => new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = resolve;
    port2.postMessage(null);
  });
  window.clickTimes = [];
  addEventListener("pointerdown", async ({ target, timeStamp }) => {
    if (!target.closest("#microphone")) return;
    const before = label();
    while (label() === before) await beforePaint();
    await afterPaint();
    window.clickTimes.push(performance.now() - timeStamp);
  }, true);
}

/** Runs in the page. Returns what is on screen. */
function readScreen() {
  const byId = (id) => document.getElementById(id);
  const shown = (id, selector) => [...byId(id)?.querySelectorAll(selector) ?? []].filter((element) => {
    const { top, bottom } = element.getBoundingClientRect();
    return element.checkVisibility({ visibilityProperty: true }) && top >= 0 && bottom <= innerHeight;
  });
  const numbers = (text) => [...text.matchAll(/Message (\d+):/g)].map(([, n]) => Number(n));
  return {
    participants: Number(byId("people-count")?.textContent), tiles: shown("grid", ":scope > li").length,
    videos: shown("grid", "video").filter((video) => !video.paused && video.videoWidth > 0).length,
    rows: shown("people-list", "li").length, messages: numbers(byId("messages")?.textContent ?? ""),
    lastShown: Math.max(0, ...shown("messages", "p").flatMap((p) => numbers(p.textContent))),
  };
}

/** Returns true, or what is missing. */
const isFull = ({ participants, tiles, videos }) => participants === PARTICIPANTS && tiles === TILES
  && videos >= MIN_VIDEOS || `${participants} participants, ${tiles} tiles and ${videos} videos`;

/** Clicks with the mouse alone, because Playwright's checks before a click would run on the measured thread. */
async function clicker(page, id) {
  const { x, y, width, height } = await page.locator(`#${id}`).boundingBox();
  return () => page.mouse.click(x + width / 2, y + height / 2);
}

/** Returns each of METRICS in ms per second. */
async function measureThread(devtools) {
  const read = async () => {
    const { metrics } = await devtools.send("Performance.getMetrics");
    return Object.fromEntries(metrics.map(({ name, value }) => [name, value]));
  };
  const before = await read();
  await sleep(MEASUREMENT_TIME);
  const after = await read(), growth = (name) => after[name] - before[name];
  const seconds = growth("Timestamp");
  return Object.fromEntries(Object.entries(METRICS).map(([key, name]) => [key, 1000 * growth(name) / seconds]));
}

async function measureClicks(page) {
  const click = await clicker(page, "microphone");
  for (let n = 1; n <= CLICKS; n++) {
    await click();
    await sleep(CLICK_INTERVAL);
    await until("the button shows the click", 10, () => page.evaluate((n) => window.clickTimes.length === n, n));
  }
  return page.evaluate(() => window.clickTimes.splice(0));
}

/** Joins with the page of a release. The camera is off, because encoding would starve the page on two cores. */
async function join(ctx, release) {
  const { deployment } = ctx, { nodes, key } = deployment;
  const hash = new URLSearchParams({ name: "viewer", region: "current", token: token(ctx.room, "viewer", {}, key) });
  const view = await open(await deployment.chromium(), release, `${nodes[release].page}/r/${ctx.room}#${hash}`,
    deployment.out, { watch: false, viewport: VIEWPORT });
  ctx.people.viewer = { view, close: view.close };
  await view.page.waitForSelector("#mirror");
  await view.page.click("#with-camera");
  await view.page.click("#go");
  await until("the meeting is on screen", 30, async () => isFull(await view.page.evaluate(readScreen)));
  return view;
}

/** Adds one visit's samples to ctx.samples. */
async function visit(ctx, release) {
  const { page, close } = await join(ctx, release), devtools = await page.context().newCDPSession(page);
  const written = () => ctx.people.writer.view.page.evaluate(() => window.written);
  await page.evaluate(timeClicks);
  await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
  await devtools.send("Emulation.setCPUThrottlingRate", { rate: CPU_SLOWDOWN });
  const first = await written() + 1;
  for (const panel of Object.keys(PANELS)) {
    await (await clicker(page, `${panel}-toggle`))();
    await sleep(SETTLE_TIME);
    const from = await written(), thread = await measureThread(devtools), last = await written();
    const screen = await page.evaluate(readScreen), full = isFull(screen);
    assert(full === true, `with the ${PANELS[panel]} open, the page shows ${full}`);
    assert(last - from >= 0.9 * MEASUREMENT_TIME / CHAT_INTERVAL, `only ${last - from} messages were written`);
    if (panel === "chat") expectChat(screen, first, last);
    else assert(screen.rows > 0, "the participant list is not on screen");
    ctx.samples.push({ release, panel, thread, clicks: await measureClicks(page) });
  }
  await devtools.send("Emulation.setCPUThrottlingRate", { rate: 1 });
  await page.screenshot({ path: path.join(ctx.deployment.out, `${release}.png`) });
  await page.click("#leave");
  await close();
  delete ctx.people.viewer;
}

/** Checks that the chat has the messages from first to last and has scrolled to them, except for the latest second. */
function expectChat({ messages, lastShown }, first, last) {
  const due = last - 1000 / CHAT_INTERVAL;
  for (let n = first; n <= due; n++) assert(messages.includes(n), `the chat lacks message ${n} of ${last}`);
  assert(lastShown >= due, `the chat shows message ${lastShown} of ${last}`);
}

function compareThread(ctx, panel) {
  const [older, current] = RELEASES.map((release) => {
    const visits = ctx.samples.filter((s) => s.release === release && s.panel === panel).map((s) => s.thread);
    const mean = (key) => visits.reduce((sum, thread) => sum + thread[key], 0) / visits.length;
    const [script, style, layout, tasks] = Object.keys(METRICS).map(mean), total = script + style + layout;
    const each = visits.map((thread) => Math.round(thread.script + thread.style + thread.layout)).join(" and ");
    ctx.report.figure(`${PANELS[panel]}, ${release}`, `${total.toFixed(0)} ms/s (visits: ${each}): script `
      + `${script.toFixed(0)}, style ${style.toFixed(0)}, layout ${layout.toFixed(0)}; all tasks ${tasks.toFixed(0)}`,
    { total, script, style, layout, tasks });
    return { total, tasks };
  });
  for (const key of ["total", "tasks"]) {
    assert(current[key] <= TIME_LIMIT * older[key],
      `${key}: ${current[key].toFixed(0)} ms/s, against ${older[key].toFixed(0)}`);
  }
}

function compareClicks(ctx) {
  const [, worst] = RELEASES.map((release) => {
    const samples = ctx.samples.filter((s) => s.release === release);
    const clicks = (panel) => samples.filter((s) => s.panel === panel).flatMap((s) => s.clicks).map(Math.round);
    const times = Object.keys(PANELS).flatMap(clicks);
    const byPanel = Object.entries(PANELS).map(([panel, name]) => `${name} ${median(clicks(panel))}`).join(", ");
    const numbers = { median: median(times), worst: Math.max(...times) };
    const late = times.filter((ms) => ms > CLICK_LIMIT).length;
    ctx.report.figure(`click on Mute, ${release}`, `median ${numbers.median} ms (${byPanel}), `
      + `worst ${numbers.worst} ms; ${late} of ${times.length} over ${CLICK_LIMIT} ms`, numbers);
    return numbers.worst;
  });
  assert(worst <= CLICK_LIMIT, `a click took ${worst} ms`);
}

export const mainThread = {
  name: "main-thread",
  cases: [
    { name: `${PARTICIPANTS - 1} participants talk and chat`, seconds: 120, vital: true, run: startMeeting },
    {
      name: "the releases visit in turn", seconds: 300, vital: true,
      async run(ctx) {
        ctx.samples = [];
        for (let round = 0; round < ROUNDS; round++) for (const release of RELEASES) await visit(ctx, release);
      },
    },
    ...Object.entries(PANELS).map(([panel, name]) => (
      { name: `no more time with the ${name} open`, seconds: 5, run: (ctx) => compareThread(ctx, panel) })),
    { name: `a click on Mute shows within ${CLICK_LIMIT} ms`, seconds: 5, run: compareClicks },
  ],
};
