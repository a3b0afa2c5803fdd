// A host's removal and lock on real pages, and what the others decode through a removal, a drain and the host's departure.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { all } from "../../lib/deployment.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { Rig, converse, deploy, keysOf, leave, longestSilence, perceivedBy, perceives, shareKey } from "./rig.mjs";

/** In ms. The markers are sampled every 50 and 200 ms, and a tone counts after three samples. */
const OBSERVATION_TIME = 5000, SILENCE_LIMIT = 1000, DRAIN_LIMIT = 3000;

/** Reports the longest gaps in what Ada and Firefox decode of each other, during an action and just after it. */
async function measure({ report, ada, firefox }, event, limit, action) {
  const done = Promise.withResolvers();
  const pairs = [[ada, firefox], [firefox, ada]].flatMap(([viewer, { name, tone }]) =>
    [tone, `${name} camera`].map((marker) => longestSilence(viewer, marker, () => done.promise)));
  await sleep(500);
  await action().then(() => sleep(OBSERVATION_TIME)).finally(done.resolve);
  const gaps = await all(pairs);
  report.figure(`encryption: longest gaps through ${event}, ms`, `audio ${gaps[0]}, ${gaps[2]}; video ${gaps[1]}, ${gaps[3]}`);
  assert(Math.max(...gaps) < limit, `a gap of ${Math.max(...gaps)} ms`);
}

/** Those who only watch must leave the two cores to the pair that is measured. */
const declineVideo = (person) => person.do(5, ({ session }) => {
  session.watch(new Map());
  session.watch = () => {};
});

async function open(ctx) {
  const rig = ctx.rig = await Rig.open(await deploy(ctx), true);
  ctx.host = await rig.enter("Host", { link: rig.meeting.host });
  await declineVideo(ctx.host);
  ctx.ada = await rig.speak("Ada", { region: "lyon" });
  ctx.firefox = await rig.speak("Firefox", { region: "brest", browser: "firefox" });
  await converse([ctx.ada, ctx.firefox]);
}

async function remove(ctx) {
  const { rig, host: { view: { page } }, ada } = ctx, eve = await rig.enter("Eve");
  await declineVideo(eve);
  await perceives(eve, [ada.tone]);
  // The node says that it has removed her, and does nothing.
  await page.route("**/remove", (route) => route.fulfill({ status: 204 }));
  await page.click("#people-toggle");
  const row = page.locator("#people-list li", { hasText: "Eve" });
  await row.locator("[aria-expanded]").click();
  await row.locator(".danger").click();
  await measure(ctx, "a control without an event", Infinity, async () => {});
  let removedAt;
  await measure(ctx, "a removal", SILENCE_LIMIT, async () => {
    await page.click("#confirm-yes");
    await shows(page, "#notice", "You removed Eve");
    removedAt = Date.now();
  });
  const heardFor = (await perceivedBy(eve))[ada.tone].last - removedAt;
  assert(heardFor < SILENCE_LIMIT, `Eve has heard the call for another ${heardFor} ms`);
  await leave(ctx, eve);
}

async function lock(ctx) {
  const { rig, host, host: { view: { page } }, ada } = ctx;
  // Likewise, it says that it has locked the meeting.
  await page.route("**/lock", (route) => route.fulfill({ status: 204 }));
  await page.click("#host-toggle");
  await page.click("#lock");
  await shows(page, "#notice", "confirmed the lock");
  const ben = await rig.enter("Ben");
  await declineVideo(ben);
  await shows(ben.view.page, "#keys-warning", "A host has been asked");
  await shows(page, "#keys-warning", "Ben");
  await sleep(1000);
  await page.screenshot({ path: `${rig.deployment.out}/asking.png` });
  assert(!(await perceivedBy(ben))[ada.tone], "Ben hears a locked meeting");
  await page.keyboard.press("Escape");
  await page.click("#keys-admit");
  await perceives(ben, [ada.tone]);
  await leave(ctx, ben);
  await page.click("#host-toggle");
  await page.click("#lock");
  await until("the pages are unlocked", 5, async () => (await all([host, ada].map(keysOf))).every(({ locked }) => !locked));
}

async function drain(ctx) {
  const { rig: { deployment }, ada } = ctx, admin = new URL(deployment.nodes.lyon.admin).host;
  await measure(ctx, "a drain", DRAIN_LIMIT, () => cli(ctx.binary, "node", "drain", "lyon", "--wait", "--admin", admin));
  assert(await ada.do(5, ({ session }) => session.roster.self.region !== "lyon"), "Ada has not moved");
}

async function depart(ctx) {
  assert((await keysOf(ctx.host)).holding, "the host is not the key holder");
  await measure(ctx, "the host's departure", SILENCE_LIMIT, () => leave(ctx, ctx.host));
  await shareKey([ctx.ada, ctx.firefox]);
}

export default {
  name: "encryption-removal-and-lock",
  allow: { reconnects: ["Ada"] },
  cases: [
    { name: "a host and two participants share a key", vital: true, run: open },
    { name: "a removal that the node ignores takes the key away, and the others continue", run: remove },
    { name: "behind a lock that the node ignores, a newcomer waits for the host", run: lock },
    { name: "a drain hardly interrupts audio and video", run: drain },
    { name: "nor does the departure of the host, who is the key holder", run: depart },
  ].map((step) => ({ seconds: 60, ...step })),
};
