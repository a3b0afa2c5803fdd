// What a host waits for: their list of meetings, and a recording after the end of its meeting.
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "../lib/browser.mjs";
import { nodes } from "../lib/cluster.mjs";
import { signIn, startProvider } from "../lib/provider.mjs";
import { Served, interfaceAddress } from "../lib/served.mjs";
import { visit } from "../lib/visit.mjs";
import { measure, painted, timed } from "./timing.mjs";

/** The most that meetings.per_user allows. */
const MEETING_LIMIT = 200;
const HOME = `${nodes.paris.http}/m/`;

async function start(ctx) {
  const regions = Object.keys(nodes), provider = await startProvider([nodes.paris.http]), browser = await launch();
  const served = new Served(ctx.binary, ctx.out, interfaceAddress(), regions, (region) => ({
    drain_s: 1, signal_bind: ["127.0.0.1"], public_url: nodes[region].ws, region_learning: "off",
    meetings: { oidc: provider.oidc, per_user: MEETING_LIMIT },
  }));
  served.nodes = nodes;
  ctx.undo.push(provider.close, () => served.stop(), () => browser.close());
  await served.start(40);
  ctx.host = await visit(ctx, browser, "host", HOME);
  await signIn(ctx.host, "host@example.org");
}

async function record(ctx) {
  const { host } = ctx;
  for (const seconds of [ctx.recordingSeconds / 10, ctx.recordingSeconds]) {
    await host.goto(HOME);
    for (const control of ["#meet-now", "#go", "#host-toggle", "#record"]) await host.click(control);
    await sleep(1000 * seconds);
    await host.click("#end");
    const ms = await timed(async () => {
      for (const control of ["#confirm-yes", "#open-recordings"]) await host.click(control);
      await host.click("[data-kind=recording][data-state=ready] .play", { timeout: 120_000 });
      await host.waitForFunction(() => document.querySelector(".player video")?.currentTime > 0);
    });
    ctx.report.measure(`from the end of a recording of ${seconds} s until it plays`, ms, "ms");
  }
}

async function listMeetings(ctx) {
  const { host } = ctx;
  await host.goto(HOME);
  await host.waitForSelector("#new-meeting");
  let count = await host.locator("#meetings > li").count();
  for (const size of [MEETING_LIMIT / 10, MEETING_LIMIT]) {
    // Each node allows an owner one change a second.
    for (let i = 0; count < size; i++) {
      const node = Object.values(nodes)[i % 3];
      if ((await host.request.post(`${node.http}/m/api/meetings`, { data: { title: `Committee ${count}` } })).ok()) count++;
      else await sleep(300);
    }
    await measure(ctx, `a host's home page with ${size} meetings`, async () => {
      await host.reload();
      await host.waitForSelector(`#meetings > li:nth-child(${size})`);
      await painted(host);
    });
  }
}

export const host = {
  name: "waits-host",
  cases: [
    { name: "a host signs in", seconds: 60, vital: true, run: start },
    { name: "recordings", seconds: 7200, run: record },
    { name: "the list of meetings", seconds: 400, run: listMeetings },
  ],
};
