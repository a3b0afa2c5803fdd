// A webinar with raised hands, a slide and a sign-language interpreter. Screenshots and a frame of its recording are
// kept.
import { execFile } from "node:child_process";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { KeyboardUser } from "../../lib/accessibility.mjs";
import { assert, until } from "../../lib/check.mjs";
import { PATH, openOffice, shows } from "../../lib/meetingservice.mjs";
import { strings } from "../../lib/texts.mjs";
import { shareDocument } from "../../page/document.mjs";
import { installBusyCamera } from "./page/busy-camera.mjs";
import { DESK, PHONE, arrive, assertSteady, choose, join, look } from "./visitors.mjs";

const { de, fr } = strings;
/** In bit/s: too little for the slide and two cameras. */
const SLOW_LINE = 400_000;

const rowOf = (host, name) => host.locator("#people-list li", { hasText: name });
const namesIn = (host, list) => host.$$eval(`#people-${list} .who`, (all) => all.map((e) => e.textContent).join());

async function start(ctx) {
  const office = ctx.office = await openOffice(ctx, { clientSites: ["chromium", "firefox"] });
  const host = ctx.host = await arrive(ctx, "Odile Marchand", "de", { ...DESK, link: office.meeting.host });
  await host.evaluate(shareDocument);
  await join(host, "camera");
  ctx.interpreter = await arrive(ctx, "Inès Fontaine", "fr", { viewport: { width: 800, height: 600 } });
  await ctx.interpreter.evaluate(installBusyCamera);
  await join(ctx.interpreter, "camera");
  await host.click("#people-toggle");
  await rowOf(host, "Inès").locator(".icon").click();
  await host.getByRole("button", { name: de.makeInterpreter }).click();
  await shows(host, "#grid .pinned", de.markInterpreter);
  await choose(host, "#webinar", true);
  await shows(host, "#webinar-line");
  ctx.firefox = await arrive(ctx, "Lise de Vries", "nl", { browser: "firefox" });
  await join(ctx.firefox);
  await host.click("#screen");
  await shows(ctx.firefox, ".big.screen:not(.blank) ~ .pinned:not(.blank)");
}

async function raiseHands(ctx) {
  const phone = ctx.phone = await arrive(ctx, "Karim Benali", "de", PHONE);
  const desk = ctx.desk = await arrive(ctx, "Paul Verdier", "fr", DESK);
  const { host } = ctx;
  for (const page of [phone, desk]) await join(page);
  await desk.click("#hand");
  await shows(host, "#people-hands", "Paul");
  await phone.tap("#hand");
  await shows(host, "#people-hands", "Karim");
  const lists = await Promise.all(["stage", "hands", "audience"].map((list) => namesIn(host, list)));
  assert(lists.join(" / ") === "Odile Marchand (Sie),Inès Fontaine / Paul Verdier,Karim Benali / Lise de Vries", lists);
  await shows(phone, "#hands", de.ownHandQueued);
  assert(!await phone.getAttribute("#hands", "data-count"), "the second hand is told a place");
  await choose(host, "#chat-mode", "hosts");
  await host.$eval("#record", (button) => button.click());
  await shows(phone, "#recording");
  for (const page of [phone, desk, ctx.firefox]) await shows(page, ".big.screen:not(.blank) ~ .pinned:not(.blank)");
  for (const name of ["host", "phone", "desk"]) await look(ctx, ctx[name], `webinar-${name}`);
}

async function giveFloor(ctx) {
  const { host, desk } = ctx;
  await host.click("#people-hands .direct button");
  await shows(host, "#people-stage", "Paul");
  await shows(desk, "#hand:not(.live)");
  await sleep(500);
  const told = await desk.textContent("#notice");
  assert(told.includes(fr.floorGiven) && !told.includes(fr.handLowered), `the new speaker reads "${told}"`);
  await rowOf(host, "Karim").locator(".direct button").click();
  await shows(ctx.phone, ".tools #microphone");
  await rowOf(host, "Karim").getByRole("button", { name: de.takeFloor }).click();
  await shows(ctx.phone, ".tools #react");
}

async function pinSeveral(ctx) {
  const { desk, phone } = ctx;
  await desk.locator("#grid li:not(.screen)", { hasText: "Odile" }).locator(".pin").click();
  await until("two tiles are pinned beside the slide", 3, async () => {
    const widths = await desk.$$eval(".big.screen ~ .pinned", (all) => all.map(({ clientWidth }) => clientWidth));
    return widths.length === 2 && widths.every((width) => width > 380) || widths;
  });
  await look(ctx, desk, "pinned");
  await phone.setViewportSize({ width: 844, height: 390 });
  await shows(phone, ".expanded .pinned:not(.blank)", "Inès");
  await look(ctx, phone, "sideways");
  await phone.setViewportSize(PHONE.viewport);
}

async function checkScreens(ctx) {
  const findings = new Set();
  for (const name of ["host", "phone", "desk", "firefox"]) await assertSteady(ctx[name]);
  for (const name of ["host", "phone"]) {
    await new KeyboardUser({ page: ctx[name] }, findings).check(name, "#webinar-line");
  }
  await ctx.phone.tap("#recording");
  await new KeyboardUser({ page: ctx.phone }, findings).check("status", "#status", de.beingRecorded);
  await look(ctx, ctx.phone, "status");
  await ctx.host.setViewportSize(PHONE.viewport);
  await look(ctx, ctx.host, "webinar-host-phone");
  await ctx.host.setViewportSize(DESK.viewport);
  assert(findings.size === 0, [...findings].join("\n"));
}

/** Returns the frames per second that the page shows of the interpreter. */
async function frameRate(page) {
  const SECONDS = 8, count = () => page.$eval("#grid .pinned video", async (video) => {
    const receiver = window.peers.flatMap((pc) => pc.getReceivers())
      .find((r) => video.srcObject.getTrackById(r.track.id));
    return [...(await receiver.getStats()).values()].find(({ type }) => type === "inbound-rtp").framesDecoded;
  });
  const before = await count();
  await sleep(1000 * SECONDS);
  return (await count() - before) / SECONDS;
}

async function slowLine(ctx) {
  const { firefox, office: { deployment } } = ctx;
  const fast = await frameRate(firefox);
  await deployment.network.connect("paris", "firefox", { ...PATH, rate: SLOW_LINE });
  await sleep(10_000);
  const slow = await frameRate(firefox), figures = `${slow} fps, against ${fast} on a fast line`;
  await look(ctx, firefox, "slow-line");
  await deployment.network.connect("paris", "firefox", PATH);
  ctx.report.figure(`the interpreter at ${SLOW_LINE / 1000} kbit/s`, figures);
  assert(fast >= 10 && slow >= 0.85 * fast, figures);
}

async function download(ctx) {
  const { host, office: { deployment: { out } } } = ctx;
  for (const control of ["#host-toggle", "#end", "#confirm-yes", "#open-recordings"]) await host.click(control);
  const button = "[data-kind=recording] .download";
  await host.waitForSelector(button, { timeout: 120_000 });
  const [file] = await Promise.all([host.waitForEvent("download"), host.click(button)]);
  assert(file.suggestedFilename().startsWith("Budget - Aufzeichnung - "), `the file is "${file.suggestedFilename()}"`);
  const frame = ["-frames:v", "1", path.join(out, "recording.png")];
  await promisify(execFile)("ffmpeg", ["-sseof", "-2", "-i", await file.path(), ...frame]);
}

export default {
  name: "page-sign-language",
  cases: [
    { name: "an interpreter stays on the stage of a webinar", seconds: 40, vital: true, run: start },
    { name: "the interpreter keeps the frame rate on a slow line", seconds: 40, run: slowLine },
    { name: "the host has three lists, and the audience is told no place", seconds: 40, vital: true, run: raiseHands },
    { name: "one click gives the floor, and the speaker is told so", seconds: 15, run: giveFloor },
    { name: "pinned tiles stay beside the slide, also on a phone held sideways", seconds: 15, run: pinSeveral },
    { name: "nothing has moved or overlapped, and axe-core finds no fault", seconds: 30, run: checkScreens },
    { name: "the recording is saved under the meeting's title", seconds: 40, run: download },
  ],
};
