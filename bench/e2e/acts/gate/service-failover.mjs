// The meeting service with a real OpenID provider: a host signs in, chairs and records a meeting, and loses their node.
// The nodes record to their own disks, or to a bucket if the MAILLE_RECORD_S3_* variables are set.
import { readdir } from "node:fs/promises";
import path from "node:path";
import { interfaceAddress, nodes } from "../../lib/addresses.mjs";
import { launchFirefox } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { need } from "../../lib/program.mjs";
import { signIn, startProvider } from "../../lib/provider.mjs";
import { chooseRegion, openPanel, shows, visit } from "../../lib/visit.mjs";

/** Pages are served on loopback, which browsers treat as a secure context. */
async function start(ctx, address, regions, options) {
  ctx.provider = await startProvider(regions.map((region) => nodes[region].http), options);
  ctx.undo.push(ctx.provider.close);
  ctx.deployment = await Deployment.start(ctx, {
    address,
    regions,
    settings: ({ region }) => ({
      drain_s: 1, signal_bind: ["127.0.0.1"], public_url: nodes[region].ws, region_learning: "off", meetings: { oidc: ctx.provider.oidc },
    }),
  });
  ctx.host = await visit(ctx, ctx.browser, "host", `${nodes.paris.http}/m/`);
}

/** A user who may not create meetings signs in and out, and then the host signs in. */
async function signInTwice({ host }) {
  await signIn(host, "visitor@example.com");
  const refused = await host.request.post(`${nodes.paris.http}/m/api/meetings`, { data: {} });
  assert(refused.status() === 403, `a user of another domain creates a meeting: status ${refused.status()}`);
  await host.click("#sign-out");
  await host.click("#log-out");
  await signIn(host, "host@example.org");
  await host.reload();
  await shows(host, "#new-meeting");
  assert((await host.textContent("#account")).includes("Test host"), "the page does not show the user's name");
}

async function standardProvider(ctx) {
  await start(ctx, "127.0.0.1", ["paris"], { algorithm: "ES256" });
  await signInTwice(ctx);
}

async function createMeeting(ctx) {
  need("ffmpeg");
  const address = interfaceAddress();
  await Promise.all([
    start(ctx, address, Object.keys(nodes), { profile: "proconnect" }),
    launchFirefox().then((firefox) => {
      ctx.firefox = firefox;
      ctx.undo.push(() => firefox.close());
    }),
  ]);
  const { host } = ctx;
  await signInTwice(ctx);
  await ctx.provider.close(); // nothing that follows may need it
  await host.click("#new-meeting");
  await host.click("#create");
  ctx.invitation = new URL(await host.inputValue("#invite-link")).pathname;
  await host.click("#enter");
  await enter(host, "paris");
  await shows(host, "#host-toggle");
}

async function enter(page, region) {
  await chooseRegion(page, region);
  await page.click("#go");
}

async function knock(ctx, browser, name, region) {
  const page = await visit(ctx, browser, name, nodes[region].http + ctx.invitation);
  await shows(page, "#name");
  await page.type("#name", name);
  await page.evaluate(() => document.querySelector("#with-camera:not(.off)")?.click()); // saves CPU time
  await enter(page, region);
  await shows(page, "#waiting");
  return page;
}

async function admit(host, guest) {
  await openPanel(host, "people");
  await shows(host, "#waiting-list > li");
  await host.click("#waiting-list .admit");
  await shows(guest, "#meeting");
}

async function toggleRecording(host) {
  await openPanel(host, "host");
  await host.click("#record");
  await host.keyboard.press("Escape");
}

/** Waits until a node in one of the regions has stored a number of chunks, of which the last is incomplete. */
function recorded(ctx, regions, count) {
  const chunks = (region) => readdir(path.join(ctx.deployment.dir, region, "data/recordings/.unfinished"), { recursive: true }).catch(() => []);
  return until(`${regions.join(" or ")} records`, 10, async () => {
    const names = (await Promise.all(regions.map(chunks))).flat();
    return names.filter((name) => name.endsWith(".mkv")).length >= count || names;
  });
}

async function chair(ctx) {
  const { host } = ctx;
  const guest = (ctx.guest = await knock(ctx, ctx.firefox, "guest", "lyon"));
  await admit(host, guest);
  await until("the host publishes in paris and the guest in lyon", 5, async () => {
    const room = JSON.parse(await cli(ctx.binary, "room", "show", `meeting-${ctx.invitation.split("/")[2]}`, "--json"));
    return ["paris", "lyon"].every((region) => room.nodes.some((n) => n.region === region && n.participants?.[0]?.published > 0)) || room;
  });
  await shows(guest, "#microphone:not(.off)");
  await host.click("#mute-all");
  await shows(guest, "#microphone.off");
  await toggleRecording(host);
  await shows(guest, "#recording");
  ctx.latecomer = await knock(ctx, ctx.browser, "latecomer", "paris");
  await recorded(ctx, ["paris"], 1);
}

async function loseNode(ctx) {
  const { host, guest } = ctx;
  await ctx.deployment.crash("paris");
  await admit(host, ctx.latecomer);
  await shows(host, "#people-list li", 3);
  await shows(guest, "#microphone.off");
  await recorded(ctx, ["lyon", "marseille"], 2);
  await shows(host, "#recording");
  await toggleRecording(host);
  await shows(guest, "#recording", 0);
  await openPanel(host, "host");
  await host.click("#end");
  await host.click("#confirm-yes");
  await shows(guest, "#outcome[data-reason=ended]");
}

/** Runs in the page. The fake camera's background is pure green, and nothing else in a recording is. */
function inspect(video) {
  const canvas = new OffscreenCanvas(64, 36).getContext("2d");
  canvas.drawImage(video, 0, 0, 64, 36);
  const { data } = canvas.getImageData(0, 0, 64, 36);
  const green = data.filter((red, i) => i % 4 === 0 && data[i + 1] > 50 && red < 20 && data[i + 2] < 20).length;
  return { green, frames: video.getVideoPlaybackQuality().totalVideoFrames, audio: video.webkitAudioDecodedByteCount, error: video.error?.message };
}

async function play(ctx, name) {
  await ctx.host.click("button.play");
  const video = ctx.host.locator(".file video");
  await video.evaluate((element) => void (element.loop = true));
  await until("the recording shows the host's camera", 5, async () => {
    const seen = await video.evaluate(inspect);
    return (seen.frames >= 15 && seen.audio > 0 && seen.green >= 20) || seen;
  });
  await ctx.host.screenshot({ path: path.join(ctx.out, `service-${name}.png`), fullPage: true });
}

async function playWithoutNode(ctx) {
  await ctx.host.click("#open-recordings");
  await shows(ctx.host, ".file[data-state=ready]");
  await shows(ctx.host, ".file[data-state=unavailable]", 0);
  await play(ctx, "node-down");
}

async function playThroughOtherNode(ctx) {
  const { host } = ctx;
  await host.goto(`${nodes.marseille.http}${ctx.invitation}#recordings`);
  await play(ctx, "other-node");
  await host.click(".file .delete");
  await host.click("#confirm-yes");
  await shows(host, ".file[data-state=ready]", 0);
}

export const standardSignIn = {
  name: "service-signin",
  cases: [{ name: "users of a standard provider sign in and out", seconds: 30, run: standardProvider }],
};

export default {
  name: "service-failover",
  allow: { reconnects: ["host"] },
  cases: Object.entries({
    "a host signs in under ProConnect's rules and creates a meeting": createMeeting,
    "with the provider down, the host admits a Firefox guest in another region, mutes them and records": chair,
    "the host's node is killed; the host is still host and the waiting room is intact": loseNode,
    "the recording plays": playWithoutNode,
    "another node accepts the session, and plays and deletes the recording": playThroughOtherNode,
  }).map(([name, run]) => ({ name, seconds: 40, vital: true, run })),
};
