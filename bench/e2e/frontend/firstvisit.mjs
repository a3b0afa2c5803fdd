// Measures the time and the requests from a cold cache to the lobby, in Chromium on an emulated link.
import { execFileSync } from "node:child_process";
import { assert } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { startHTTPProxy } from "../lib/httpproxy.mjs";
import { need } from "../lib/program.mjs";
import { median } from "../weak/figures.mjs";

const LINK = { rtt: 100, rate: 4e6 };
/** The releases take turns in each round. */
const RELEASES = ["older", "current"], ROUNDS = 5;
/** The goals: a multiple of the older release's time, with a margin for noise, and a number of requests. */
const TIME_LIMIT = 1.1, REQUEST_LIMIT = 10;
/** In ms. The region probes end within this time. */
const SETTLE_TIME = 1200;

async function start(ctx) {
  need("openssl");
  const deployment = ctx.deployment = await Deployment.start(ctx, {
    regions: RELEASES, binaries: { older: ctx.older }, clientSites: ["chromium"],
    pathOf: (_, to) => (to === "chromium" ? LINK : { rtt: 2 }), chromiumFlags: ["--ignore-certificate-errors"],
    settings: () => ({ meetings: { enabled: true } }),
  });
  ctx.paths = { "/m/ link": (await deployment.createMeeting()).guest, "/r/room": "/r/room" };
  const pem = execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
    "-subj", "/CN=maille", "-keyout", "-"], { stdio: "pipe" });
  ctx.origins = { "HTTP/1.1": {}, "HTTP/2": {} };
  for (const release of RELEASES) {
    const { network, nodes: { [release]: node } } = deployment;
    const proxy = await startHTTPProxy(ctx, () => node.http, { key: pem, cert: pem });
    ctx.origins["HTTP/1.1"][release] = node.page;
    ctx.origins["HTTP/2"][release] = `https://${network.sites[release].ipv4}:${await network.serve(release, proxy)}`;
  }
}

/** Runs before the page's scripts. It sets window.lobbyAt in the first frame that has the form and its texts. */
function watchLobby() {
  requestAnimationFrame(function look() {
    if (document.querySelector("#lobby h1:not(:empty)")?.checkVisibility()) window.lobbyAt = performance.now();
    else requestAnimationFrame(look);
  });
}

/**
 * @param {import("playwright-core").Browser} browser
 * @param {string} url
 * @param {number} settleTime for how long to count further requests, in ms
 * @returns {Promise<{ms: number, before: string[], after: string[]}>} the requests before and after the lobby appears
 */
async function visit(browser, url, settleTime) {
  const context = await browser.newContext(), page = await context.newPage(), requests = [];
  // Playwright's own events leave out the icon.
  const devtools = await context.newCDPSession(page);
  devtools.on("Network.requestWillBeSent", ({ request, wallTime }) => {
    requests.push({ name: `${request.method} ${new URL(request.url).pathname}`, at: wallTime * 1000 });
  });
  await devtools.send("Network.enable");
  await page.addInitScript(watchLobby);
  await page.goto(url, { waitUntil: "commit" });
  await page.waitForFunction(() => window.lobbyAt, null, { polling: 100 });
  const [ms, origin] = await page.evaluate(() => [window.lobbyAt, performance.timeOrigin]);
  await page.waitForTimeout(settleTime);
  await context.close();
  const names = (early) => requests.filter(({ at }) => at <= origin + ms === early).map(({ name }) => name);
  return { ms, before: names(true), after: names(false) };
}

/** Lists requests, such as "GET /, 6 × HEAD /". */
const summarise = (names) => [...new Set(names)].map((name) => {
  const count = names.filter((other) => other === name).length;
  return count > 1 ? `${count} × ${name}` : name;
}).join(", ").replace(/\.[0-9a-f]{24}/g, "");

async function compare(ctx, protocol, page) {
  const browser = await ctx.deployment.chromium(), visits = { older: [], current: [] };
  for (let round = 1; round <= ROUNDS; round++) {
    for (const release of RELEASES) {
      const settleTime = round === ROUNDS && release === "current" ? SETTLE_TIME : 0;
      visits[release].push(await visit(browser, ctx.origins[protocol][release] + ctx.paths[page], settleTime));
    }
  }
  const [older, current] = RELEASES.map((release) => ({
    ms: Math.round(median(visits[release].map(({ ms }) => ms))),
    requests: Math.max(...visits[release].map(({ before }) => before.length)),
  }));
  const ratio = current.ms / older.ms, name = `${page} over ${protocol}`, last = visits.current.at(-1);
  ctx.report.figure(name, `${current.ms} ms and ${current.requests} requests, against ${older.ms} ms and `
    + `${older.requests}: ${Math.round(100 * ratio)}% of the time`, { older, current });
  ctx.report.figure(`${name}, until the lobby`, summarise(last.before));
  ctx.report.figure(`${name}, afterwards`, summarise(last.after));
  assert(current.requests <= REQUEST_LIMIT, `${current.requests} requests`);
  assert(ratio <= TIME_LIMIT, `${current.ms} ms, against ${older.ms} ms`);
}

export const firstVisit = {
  name: "first-visit",
  cases: [
    { name: "both releases start", seconds: 60, vital: true, run: start },
    ...["HTTP/1.1", "HTTP/2"].flatMap((protocol) => ["/m/ link", "/r/room"].map((page) => (
      { name: `${page} over ${protocol}`, seconds: 60, run: (ctx) => compare(ctx, protocol, page) }))),
  ],
};
