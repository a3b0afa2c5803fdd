// Takes the picture of the README: one meeting in three regions, as its people and its operator see it.
//
//   node picture.mjs --maille ../../bin/maille --out ../../docs/meeting.jpg
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { launch, open } from "./lib/browser.mjs";
import { until } from "./lib/check.mjs";
import { Cluster, nodes } from "./lib/cluster.mjs";
import { drawn } from "./page/drawn.mjs";

const ROOM = "weekly";
const HEIGHT = 740;
const MEETING_WIDTH = 1100; // a narrower page hides the labels of its buttons
const CONSOLE_WIDTH = 620;
const sharp = { deviceScaleFactor: 1.25, locale: "en-GB" };
const CONSOLE = "http://127.0.0.1:6789/";
const people = [
  { name: "Chair", node: nodes.paris, look: { wall: "#cfdde6", shelf: "#8fa9b8", shirt: "#2f5d8a", skin: "#e8b48f", hair: "#3a2a22", long: true } },
  { name: "Presenter", node: nodes.lyon, look: { wall: "#e9e0d0", shelf: "#b9a27f", shirt: "#3d6b4f", skin: "#8d5a3b", hair: "#1d1715" } },
  { name: "Secretary", node: nodes.marseille, look: { wall: "#d9e4d3", shelf: "#93ad86", shirt: "#b1553f", skin: "#d59a72", hair: "#7a3b1d", long: true } },
  { name: "Guest", node: nodes.marseille, look: { wall: "#e2d8e6", shelf: "#a692b0", shirt: "#5a4a7d", skin: "#f0c6a6", hair: "#b98d4f", long: true } },
];

const { values: opt } = parseArgs({
  options: { maille: { type: "string", default: "bin/maille" }, out: { type: "string", default: "docs/meeting.jpg" } },
});

const dir = await mkdtemp(path.join(os.tmpdir(), "maille-picture-"));
const cluster = new Cluster(path.resolve(opt.maille), path.join(dir, "maille.log"));
const views = [];
let browser;
try {
  await cluster.start(40);
  browser = await launch();
  for (const who of people) {
    const view = await open(browser, who.name, `${who.node.http}/readyz`, dir, { ...sharp, viewport: { width: MEETING_WIDTH, height: HEIGHT } });
    views.push(view);
    await view.page.addInitScript(drawn, who.look);
    await view.page.goto(`${who.node.http}/r/${ROOM}#name=${who.name}&region=${who.node.region}`);
    await view.page.click("#go");
    await view.page.waitForSelector("#meeting:not([hidden])", { timeout: 60_000 });
  }
  const [first] = views;
  await until("everybody is seen", 20, async () => {
    const widths = await first.page.locator("#grid video").evaluateAll((all) => all.map((v) => v.videoWidth));
    return (widths.length === people.length && widths.every((w) => w > 300)) || widths;
  });
  const operator = await open(browser, "operator", CONSOLE, dir, { ...sharp, viewport: { width: CONSOLE_WIDTH, height: HEIGHT } });
  views.push(operator);
  await operator.page.getByRole("button", { name: ROOM, exact: true }).click();
  await until("every link has a round trip", 20, async () => {
    const text = await operator.page.locator("#link-table").textContent();
    return (text.match(/[\d.]+ ms/g) ?? []).length >= 3 || text;
  });
  await operator.page.waitForTimeout(3000); // the console draws what travels once it has two answers
  await operator.page.evaluate(() => {
    document.documentElement.style.zoom = 0.72; // the map is wider than its half of the picture
    scrollTo(0, 0);
  });
  const shots = await Promise.all([first, operator].map(async (v) => (await v.page.screenshot()).toString("base64")));
  const both = await browser.newPage({ ...sharp, viewport: { width: MEETING_WIDTH + CONSOLE_WIDTH + 3 * 16, height: HEIGHT + 2 * 16 } });
  const image = (data) => `<img src="data:image/png;base64,${data}" style="height: ${HEIGHT}px; border-radius: 8px; box-shadow: 0 1px 8px #0004">`;
  await both.setContent(`<body style="margin: 0; padding: 16px; display: flex; gap: 16px; background: #dde5ee">${shots.map(image).join("")}`);
  await both.screenshot({ path: opt.out, type: "jpeg", quality: 72 });
} finally {
  await Promise.allSettled(views.map((v) => v.close()));
  await browser?.close();
  await cluster.stop();
  await rm(dir, { recursive: true, force: true });
}
