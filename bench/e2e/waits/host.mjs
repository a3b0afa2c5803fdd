// What a host waits for: their list of meetings, and a recording after the end of its meeting.
import { setTimeout as sleep } from "node:timers/promises";
import { open } from "../lib/browser.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { PORT as PROVIDER_PORT, startProxy } from "../lib/identityproviders.mjs";
import { signIn, startProvider } from "../lib/provider.mjs";
import { measure, painted, timed } from "./timing.mjs";

/** The most that meetings.per_user allows. */
const MEETING_LIMIT = 200;
const REGIONS = ["paris", "lyon", "marseille"];

async function start(ctx) {
  let provider;
  const deployment = ctx.deployment = await Deployment.start(ctx, {
    regions: REGIONS, clientSites: ["chromium"], pathOf: () => ({ rtt: 10 }),
    async settings({ network }) {
      if (!provider) {
        const proxy = { url: await startProxy(ctx, network), port: PROVIDER_PORT };
        provider = await startProvider([`http://${network.sites.paris.ipv4}:7880`], { proxy });
        ctx.undo.push(provider.close);
      }
      return { meetings: { oidc: provider.oidc, per_user: MEETING_LIMIT } };
    },
  });
  ctx.home = `${deployment.nodes.paris.page}/m/`;
  const view = await open(await deployment.chromium(), "host", ctx.home, deployment.out, { ignoreHTTPSErrors: true });
  ctx.guests.push({ view });
  ctx.host = view.page;
  ctx.host.setDefaultTimeout(60_000);
  await signIn(ctx.host, "host@example.org");
}

async function record(ctx) {
  const { host } = ctx;
  for (const seconds of [ctx.recordingSeconds / 10, ctx.recordingSeconds]) {
    await host.goto(ctx.home);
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
  await host.goto(ctx.home);
  await host.waitForSelector("#new-meeting");
  const cookie = (await host.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
  const headers = { cookie, "content-type": "application/json" };
  let count = await host.locator("#meetings li").count();
  for (const size of [MEETING_LIMIT / 10, MEETING_LIMIT]) {
    // Each node allows an owner one change a second.
    for (let i = 0; count < size; i++) {
      const node = ctx.deployment.nodes[REGIONS[i % REGIONS.length]], body = JSON.stringify({ title: `Committee ${count}` });
      if ((await fetch(`${node.http}/m/api/meetings`, { method: "POST", headers, body })).ok) count++;
      else await sleep(300);
    }
    await measure(ctx, `a host's home page with ${size} meetings`, async () => {
      await host.reload();
      await host.locator("#meetings li").nth(size - 1).waitFor({ state: "attached" });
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
