// The CA, the host and the guest for the meeting service's part of deploy/install-test.sh. This script prints the CA's
// directory URL and the file that a node must trust. It then reads a host link and a guest link, one per line, and
// prints a line once the two have met.
import path from "node:path";
import { createInterface } from "node:readline";
import { launch, open } from "../lib/browser.mjs";
import { until } from "../lib/check.mjs";
import { get, pebble } from "../lib/pebble.mjs";

const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function askToJoin(page, name) {
  await page.fill("#name", name);
  await page.click("#go");
}

async function visit(ctx, browser, name, link) {
  const { page, close } = await open(browser, name, link, ctx.out, { watch: false });
  ctx.undo.push(close, () => page.screenshot({ path: path.join(ctx.out, `${name}.png`) }));
  await page.goto(link.replace("https:", "http:")); // port 80 redirects
  await askToJoin(page, name);
  return page;
}

async function seeEachOther(pages) {
  const playing = (videos) => videos.filter((video) => video.getVideoPlaybackQuality().totalVideoFrames > 5).length;
  for (const page of pages) await until("both cameras play", 30, async () => await page.$$eval("#meeting video", playing) === 2);
}

async function run(ctx, opt) {
  const ca = await pebble(ctx, opt.address, opt.ca);
  console.log(ca.url, ca.trust);
  const hostLink = (await input.next()).value;
  const guestLink = (await input.next()).value;
  const domain = new URL(hostLink).hostname;

  // Chromium has no option to add a root certificate, so the chain is verified here.
  const home = () => get(`https://${opt.address}/m/`, { servername: domain, ca: ca.root });
  await until("the home page has a certificate from the CA", 30, () => home().then((res) => res.status === 200 || res, String));
  const browser = await launch({ more: ["--ignore-certificate-errors", `--host-resolver-rules=MAP ${domain} ${opt.address}, MAP *.com ~NOTFOUND`] });
  ctx.undo.push(() => browser.close());

  const host = await visit(ctx, browser, "Host", hostLink);
  const guest = await visit(ctx, browser, "Guest", guestLink);
  await guest.waitForSelector("#waiting");
  await host.click("#waiting-open");
  await host.click("#waiting-list .admit");
  await seeEachOther([host, guest]);

  for (const [name, page] of [["Guest", guest], ["Host", host]]) {
    await page.reload();
    await askToJoin(page, name);
    await seeEachOther([page]);
  }
  await host.waitForSelector("#host-toggle");
  console.log("a host and an admitted guest see each other over HTTPS, also after a reload");
}

/** @type {import("../lib/suite.mjs").Suite} */
export default { options: { ca: { type: "string" }, address: { type: "string" } }, run };
