// One cluster of three releases, behind load balancers.
import { open } from "../lib/browser.mjs";
import { assert, until } from "../lib/check.mjs";
import { all, Deployment } from "../lib/deployment.mjs";
import { startHTTPProxy } from "../lib/httpproxy.mjs";
import { token } from "../lib/token.mjs";
import { shows } from "../lib/visit.mjs";

/** Each node is the only one of its region. */
const RELEASES = ["current", "older", "newer"];

/** Sends the request for the HTML to the first release, and then takes turns. */
function roundRobin(...releases) {
  let turn = 0;
  return () => releases[turn++ % releases.length];
}

/** Sends the request for the HTML to one release, and all others to another. */
const split = (html, rest) => (request) => (request.headers.accept?.includes("text/html") ? html : rest);

async function start(ctx) {
  ctx.deployment = await Deployment.start(ctx, {
    regions: RELEASES, binaries: ctx.binaries, pathOf: () => ({ rtt: 2 }),
    settings: () => ({ meetings: { enabled: true } }),
  });
  ctx.meeting = await ctx.deployment.createMeeting();
}

/**
 * Opens a path with a cold cache, through a load balancer of its own.
 * @param {object} ctx
 * @param {string} path
 * @param {(request: object) => string | number | null} choose a release, or what else startHTTPProxy accepts
 * @param {object} [options] of open; firefox is a browser to use instead of Chromium
 */
async function visit(ctx, path, choose, { firefox, ...options } = {}) {
  const { deployment } = ctx;
  const port = await startHTTPProxy(ctx, (request) => {
    const choice = choose(request);
    return deployment.nodes[choice]?.http ?? choice;
  });
  // Loopback is a secure origin.
  const origin = `http://127.0.0.1:${await deployment.network.serve(firefox ? "firefox" : "chromium", port)}`;
  const browser = firefox ?? await deployment.chromium();
  const view = await open(browser, `visitor-${port}`, origin + path, ctx.out, options);
  ctx.guests.push({ view });
  return view.page;
}

/** Waits for the pre-join form, with its texts and its style sheet. */
async function seesLobby(page) {
  await shows(page, "#lobby h1:not(:empty)");
  await until("the style sheet applies", 5, () =>
    page.evaluate(() => getComputedStyle(document.documentElement).getPropertyValue("--accent") !== ""));
  await shows(page, "#load-failure", 0);
}

/** Two participants meet, one with the HTML of each release. */
async function meet(ctx, pathOf, releases) {
  const participants = [];
  for (const order of [releases, releases.toReversed()]) {
    const page = await visit(ctx, pathOf(order[0]), roundRobin(...order));
    await seesLobby(page);
    await page.fill("#name", order[0]);
    await page.click("#go");
    participants.push(page);
  }
  for (const page of participants) {
    await until("the other participant's video plays", 10, () =>
      page.evaluate(() => document.querySelector("#grid li:not(.own) video")?.currentTime > 0));
  }
  for (const page of participants) await page.close();
}

const roomPath = (ctx, name = "visitor") =>
  `/#${new URLSearchParams({ room: ctx.room, token: token(ctx.room, name, {}, ctx.deployment.key) })}`;

/** Compares every file that the older release's HTML names. */
async function compareFiles(ctx) {
  const { older, current } = ctx.deployment.nodes;
  const text = async (url) => (await fetch(url, { headers: { accept: "text/html" } })).text();
  for (const [port, path] of [["http", "/r/room"], ["http", "/m/"], ["admin", "/"]]) {
    const urls = (await text(older[port] + path)).match(/(?<="|&#34;)\/(m\/assets|assets|console)\/[^"&]+/g);
    for (const url of urls) {
      assert(await text(current[port] + url) === await text(older[port] + url), `the releases differ in ${url}`);
    }
  }
}

/** One bundle fails in each of several tabs. They say so in French, and load after a click once it is back. */
async function failAndRetry(ctx) {
  const faults = [[/service\.\w+\.js/, 404], [/\.css/, 502], [/texts-fr/, 404], [/\.js\b/, null], [/\.css/, null]];
  await all(faults.map(async ([pattern, answer]) => {
    let failing = true;
    const choose = ({ url }) => (failing && pattern.test(url) ? answer : "current");
    const page = await visit(ctx, ctx.meeting.guest, choose, { locale: "fr-FR", waitUntil: "commit" });
    await shows(page, "#load-failure[role=alert][lang=fr]");
    // This waits for a rendered frame, which a pending style sheet would block.
    await page.hover("#load-failure button");
    failing = false;
    await page.click("#load-failure button");
    await seesLobby(page);
  }));
}

export const pages = {
  name: "upgrade",
  cases: [
    { name: "three releases form a cluster", seconds: 60, vital: true, run: start },
    { name: "this release has every file of the older one", seconds: 10, run: compareFiles },
    ...["older", "newer"].flatMap((other) => [
      {
        name: `a call at /, round-robin with the ${other} release`, seconds: 30,
        run: (ctx) => meet(ctx, (name) => roomPath(ctx, name), ["current", other]),
      },
      {
        name: `a call at /m/, round-robin with the ${other} release`, seconds: 30,
        run: (ctx) => meet(ctx, () => ctx.meeting.guest, ["current", other]),
      },
      {
        name: `the ${other} release's page gets all its files from this one`, seconds: 20,
        async run(ctx) {
          await seesLobby(await visit(ctx, ctx.meeting.guest, split(other, "current")));
          await shows(await visit(ctx, "/m/guide", split(other, "current")), "main h1");
        },
      },
    ]),
    {
      name: "the page loads in both browsers if only one node in ten has been upgraded", seconds: 40,
      async run(ctx) {
        for (const firefox of [undefined, await ctx.deployment.launch("firefox", "firefox")]) {
          const choose = roundRobin("current", ...Array(9).fill("older"));
          await seesLobby(await visit(ctx, roomPath(ctx), choose, { firefox }));
        }
      },
    },
    { name: "a page that cannot load says so, and can be retried", seconds: 40, run: failAndRetry },
    {
      name: "a script that throws while it starts does not leave the page blank", seconds: 10,
      async run(ctx) {
        const beforeLoad = (page) => page.addInitScript(() => { delete window.URLSearchParams; });
        await shows(await visit(ctx, "/r/room", () => "current", { beforeLoad }), "#load-failure");
      },
    },
  ],
};
