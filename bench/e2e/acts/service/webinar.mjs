// A Chromium host and a Firefox guest in a meeting that simulated participants have entered by its link.
import path from "node:path";
import { until } from "../../lib/check.mjs";
import { openOffice } from "../../lib/meetingservice.mjs";
import { start } from "../../lib/program.mjs";
import { openPanel, shows, visit } from "../../lib/visit.mjs";

const AUDIENCE = 30;

async function enter(ctx, browser, name, link) {
  const page = await visit(ctx, browser, name, link);
  await shows(page, "#name");
  await page.type("#name", name);
  await page.evaluate(() => document.querySelector("#with-camera:not(.off)")?.click()); // saves CPU time
  await page.click("#go");
  await shows(page, "#meeting");
  return page;
}

async function enterLargeMeeting(ctx) {
  const { deployment, meeting, guestURL } = await openOffice(ctx, { clientSites: ["chromium", "firefox", "bots"] });
  ctx.host = await enter(ctx, await deployment.chromium(), "host", new URL(meeting.host, guestURL).href);
  await shows(ctx.host, "#microphone:not(.off)");
  const [program, ...args] = deployment.network.sites.bots.command(
    ctx.binary, "bench", "run", "meeting-30", "--link", guestURL, "--subscribers", String(AUDIENCE),
    "--ramp", "3s", "--duration", "5m", "--applause", "10s",
  );
  start(ctx, "audience", program, args);
  await until("the audience has joined", 20, async () => {
    const count = Number(await ctx.host.textContent("#people-count"));
    return count === AUDIENCE + 1 || count;
  });
  ctx.guest = await enter(ctx, await deployment.launch("firefox", "speaker"), "speaker", guestURL);
  await shows(ctx.guest, "#microphone.off");
  await until("the guest is told why", 5, () => ctx.guest.evaluate(() => document.body.innerText.includes("joined muted")));
  await speak(ctx);
}

async function speak({ host, guest }) {
  await guest.click("#microphone");
  await until("the host hears the guest", 10, () => host.evaluate(async () => {
    const context = new AudioContext(), analyser = context.createAnalyser(), samples = new Float32Array(analyser.fftSize);
    for (const { srcObject } of document.querySelectorAll("#sounds audio")) {
      if (srcObject?.active) context.createMediaStreamSource(srcObject).connect(analyser);
    }
    await new Promise((resolve) => { setTimeout(resolve, 300); });
    analyser.getFloatTimeDomainData(samples);
    await context.close();
    return samples.some((sample) => Math.abs(sample) > 0.002);
  }));
}

async function checkStage(ctx, name, page) {
  await shows(page, "#grid > li");
  await shows(page, "#applause span");
  await until("the audience is counted", 10, async () => {
    const line = await page.evaluate(() => document.querySelector("#webinar-line").textContent);
    return line.includes(String(AUDIENCE + 1)) || line;
  });
  await page.screenshot({ path: path.join(ctx.out, `webinar-${name}.png`) });
  const resize = (size) => (page.setViewportSize ?? page.setViewport).call(page, size);
  await resize({ width: 390, height: 844 });
  await shows(page, "#grid > li");
  await page.screenshot({ path: path.join(ctx.out, `webinar-${name}-phone.png`) });
  await resize({ width: 1280, height: 720 });
}

async function giveFloor(ctx) {
  const { host, guest } = ctx;
  await openPanel(host, "host");
  await host.click("#webinar");
  await host.keyboard.press("Escape");
  await shows(guest, "#microphone", 0);
  for (const [name, page] of Object.entries({ host, audience: guest })) await checkStage(ctx, name, page);
  await guest.click("#people-toggle");
  await shows(guest, "#people-list li", 2); // the host and the guest
  await guest.click("#people-toggle");
  await guest.click("#hand");
  await openPanel(host, "people");
  await host.click("#people-hands .direct button");
  await shows(guest, "#microphone.off[aria-disabled=false]");
  await shows(host, "#people-hands li", 0);
  await speak(ctx);
}

export default {
  name: "service-webinar",
  cases: [
    { name: "a large meeting is entered muted", seconds: 60, vital: true, run: enterLargeMeeting },
    { name: "a webinar silences a guest until their raised hand gets the floor", seconds: 40, run: giveFloor },
  ],
};
