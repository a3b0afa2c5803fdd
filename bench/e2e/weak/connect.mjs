// Prints how long a join takes in Chromium on a link with a long RTT: until Room.connect returns, and until the newcomer
// hears and sees a participant who is already there. Each join has a new tab, which has been open for a moment. The servers
// and clients are measured in turn, so that a busy machine affects them all.
import { mkdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "../lib/browser.mjs";
import { assert } from "../lib/check.mjs";
import { file } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { Link } from "./link.mjs";
import { startServer } from "./server.mjs";

const RTT_MS = 100;
/** In ms. The built-in page needs about a second to find the nearest region. */
const LOBBY_TIME = 2000;
const ROOM = "connect";
/** The camera is small, to leave the CPU to the newcomer. With DTX, the first audio would wait for the test tone's next beep. */
const SPEAKER = { videoCaptureDefaults: { resolution: { width: 320, height: 180 } }, publishDefaults: { dtx: false } };

/** @typedef {import("./server.mjs").Server & {slow: string}} Server slow is its HTTP URL behind the link */
/** @typedef {{connect?: number, media: number}} Times in ms */

/**
 * Returns a tab whose media crosses a link.
 * @param {import("playwright-core").Browser} browser
 * @param {Link} link
 * @param {Record<string, number>} ports those of the link's relays, to which the tab adds
 */
async function newTab(browser, link, ports) {
  const context = await browser.newContext({ permissions: ["camera", "microphone"], viewport: { width: 640, height: 480 } });
  const page = await context.newPage();
  await page.exposeFunction("relayPort", async (address, port) => (ports[`${address} ${port}`] = await link.relay(address, port)));
  await page.addInitScript((known) => { globalThis.relayPorts = known; }, ports);
  return page;
}

async function run(ctx, { livekit, joins }) {
  assert(livekit, "--livekit must name the binary of livekit-server");
  const browser = await launch({ more: ["--allow-loopback-in-peer-connection"] });
  const link = new Link(1), direct = new Link(2), ports = {};
  link.up.conditions = link.down.conditions = { delayMs: RTT_MS / 2 };
  let count = 0;
  const newToken = (/** @type {Server} */ server) => token(ROOM, `participant-${count++}`, {}, server.key);

  /**
   * Starts a server with one speaker.
   * @param {{maille?: string, livekit?: string}} binary
   * @returns {Promise<Server>}
   */
  async function start(binary) {
    const out = path.join(ctx.out, Object.keys(binary)[0]);
    mkdirSync(out, { recursive: true });
    const server = await startServer({ ...binary, out }), { hostname, port } = new URL(server.url);
    const speaker = await newTab(browser, direct, {});
    await speaker.goto(ctx.site.url);
    await speaker.evaluate((args) => globalThis.participant.join(...args), [server.url, newToken(server), SPEAKER]);
    await speaker.evaluate(() => globalThis.participant.publish());
    return { ...server, slow: `http://127.0.0.1:${await link.proxy(hostname, Number(port))}` };
  }

  /** @type {(server: Server, singlePeerConnection: boolean) => (tab: import("playwright-core").Page) => Promise<Times>} */
  const withSDK = (server, singlePeerConnection) => async (tab) => {
    await tab.goto(ctx.site.url);
    await sleep(LOBBY_TIME);
    const args = [server.slow.replace("http", "ws"), newToken(server), { singlePeerConnection }];
    return tab.evaluate((args) => globalThis.participant.timeJoin(...args), args);
  };

  /** @type {(server: Server) => (tab: import("playwright-core").Page) => Promise<Times>} */
  const withPage = (server) => async (tab) => {
    await tab.route("**/regions.json", (route) => route.fulfill({ json: [{ region: "paris", node: "paris-1", url: server.slow }] }));
    await tab.addInitScript(`{${readFileSync(file("weak/page.mjs"), "utf8")}}`);
    await tab.goto(`${server.slow}/r/${ROOM}#name=Newcomer&token=${newToken(server)}`);
    await tab.locator(".switches button:not(.off)").nth(1).waitFor();
    await tab.evaluate(() => globalThis.maille.turnOffDevices()); // the SDK publishes nothing either
    await sleep(LOBBY_TIME);
    return tab.evaluate(() => globalThis.participant.timeClick());
  };

  const theirs = await start({ livekit }), ours = await start({ maille: ctx.binary });
  const rows = [
    ["livekit-client", "livekit-server", withSDK(theirs, true)], ["livekit-client", "maille", withSDK(ours, true)],
    ["The built-in page", "maille", withPage(ours)],
    ["livekit-client with two peer connections", "livekit-server", withSDK(theirs, false)],
    ["livekit-client with two peer connections", "maille", withSDK(ours, false)],
  ].map(([client, server, join]) => ({ client, server, join, /** @type {Times[]} */ times: [] }));
  for (let i = 0; i < Number(joins); i++) {
    for (const { join, times } of rows) {
      const tab = await newTab(browser, link, ports);
      times.push(await join(tab));
      await tab.evaluate(() => globalThis.participant.leave());
      await sleep(RTT_MS);
      await tab.context().close();
    }
  }

  console.log("| Client | Server | Connected (ms) | Audio and video (ms) |\n|---|---|---|---|");
  for (const { client, server, times } of rows) {
    const [connect, media] = ["connect", "media"].map((name) => {
      const all = times.map((time) => Math.round(time[name])).sort((a, b) => a - b);
      return all[0] ? `${all[all.length >> 1]} (${all[0]}–${all.at(-1)})` : "";
    });
    console.log(`| ${client} | ${server} | ${connect} | ${media} |`);
  }
  for (const open of [link, direct]) open.close();
  await Promise.all([browser.close(), theirs.stop(), ours.stop()]);
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { livekit: { type: "string" }, joins: { type: "string", default: "9" } },
  routes: { "/": file("weak/index.html"), "/weak.mjs": file("weak/page.mjs") },
  run,
};
