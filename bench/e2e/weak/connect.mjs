// Prints how long Room.connect takes in Chromium on a link with a long RTT.
// The two servers are measured in turn, so that a busy machine affects both.
import { mkdirSync } from "node:fs";
import path from "node:path";
import { launch } from "../lib/browser.mjs";
import { assert } from "../lib/check.mjs";
import { file } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { Link } from "./link.mjs";
import { startServer } from "./server.mjs";

const RTT_MS = 100;
const JOINS = 9;

async function run(ctx, { livekit }) {
  assert(livekit, "--livekit must name the binary of livekit-server");

  /** @param {{maille?: string, livekit?: string}} binary */
  function start(binary) {
    const out = path.join(ctx.out, Object.keys(binary)[0]);
    mkdirSync(out, { recursive: true });
    return startServer({ ...binary, out });
  }

  const servers = await Promise.all([start({ livekit }), start({ maille: ctx.binary })]);
  const browser = await launch({ more: ["--allow-loopback-in-peer-connection"] });
  const link = new Link(1);
  link.up.conditions = link.down.conditions = { delayMs: RTT_MS / 2 };
  const context = await browser.newContext({ permissions: ["camera", "microphone"] });
  const page = await context.newPage();
  await page.exposeFunction("relayPort", (address, port) => link.relay(address, port));
  await page.goto(ctx.site.url);

  /**
   * Joins a meeting and leaves it.
   * @param {import("./server.mjs").Server} server
   * @param {string} identity
   * @param {boolean} singlePeerConnection
   * @returns {Promise<number>} milliseconds
   */
  async function join(server, identity, singlePeerConnection) {
    const { hostname, port } = new URL(server.url);
    const url = `ws://127.0.0.1:${await link.proxy(hostname, Number(port))}`;
    const args = [url, token("connect", identity, {}, server.key), { singlePeerConnection }];
    const ms = await page.evaluate((args) => globalThis.participant.join(...args), args);
    await page.evaluate(() => globalThis.participant.leave());
    return ms;
  }

  console.log("| | livekit-server | maille | Ratio |\n|---|---|---|---|");
  for (const [title, single] of [["One peer connection (the default)", true], ["Two peer connections", false]]) {
    const times = servers.map(() => []);
    for (let i = 0; i < JOINS; i++) {
      for (const [n, server] of servers.entries()) times[n].push(await join(server, `${single}-${i}`, single));
    }
    const [theirs, ours] = times.map((all) => all.sort((a, b) => a - b)[JOINS >> 1]);
    console.log(`| ${title} | ${theirs.toFixed(0)} ms | ${ours.toFixed(0)} ms | ${(ours / theirs).toFixed(2)} |`);
  }
  link.close();
  await Promise.all([browser.close(), ...servers.map((s) => s.stop())]);
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { livekit: { type: "string" } },
  routes: { "/": file("weak/index.html"), "/weak.mjs": file("weak/page.mjs") },
  run,
};
