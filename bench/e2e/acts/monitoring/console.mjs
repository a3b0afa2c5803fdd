// An operator's console during a meeting: who is where, why, and a node that drains.
import path from "node:path";
import { nodes } from "../../lib/addresses.mjs";
import { open } from "../../lib/browser.mjs";
import { until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Person } from "../../lib/people.mjs";
import sessionHistory from "./console-history.mjs";
import screens, { CONSOLE } from "./console-screens.mjs";

/** The name of a person who tries to be a part of the page. */
const rude = "<img src=x onerror=alert(1)>";

async function enter(ctx) {
  for (const who of [
    { name: "ada", url: nodes.paris.ws, region: "paris", claims: { name: rude } },
    { name: "blaise", url: nodes.lyon.ws, region: "lyon" },
    { name: "cleo", url: nodes.marseille.ws, region: "marseille" },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: who.name === "ada" });
  }
  const view = await open(ctx.browser, "operator", CONSOLE, ctx.out, { viewport: { width: 1400, height: 1100 } });
  ctx.guests.push({ view });
  ctx.console = view.page;
}

/** What a table of the console says, a list of texts for each row. */
const rows = (page, id) => page.locator(`#${id} tbody tr`).evaluateAll((all) => all.map((tr) => [...tr.cells].map((td) => td.textContent.trim())));

/** Waits until the first rows of a table begin with these texts, in any order. */
const shows = (page, id, what, want) =>
  until(what, 20, async () => {
    const got = await rows(page, id);
    return want.every((w) => got.some((row) => w.every((text, i) => text === null || row[i] === text))) || got;
  });

async function look(ctx) {
  const { console: page, room } = ctx;
  await page.keyboard.press("/");
  await page.keyboard.type(room);
  await shows(page, "rooms", "the console lists the room", [[room, "3"]]);
  await page.getByRole("button", { name: room, exact: true }).press("Enter");
  await shows(page, "room-body", "everybody is on the node of their region", [[`${rude} ada`, "paris"], ["blaise", "lyon"], ["cleo", "marseille"]]);
  await until("the picture of ada goes to both other nodes", 20, async () => {
    const text = await page.locator(".tracks > li", { hasText: `${rude} ada camera` }).innerText();
    return (/paris from the publisher/.test(text) && /→ lyon layer/.test(text) && /→ marseille layer/.test(text)) || text;
  });
  await until("every link has a round trip", 20, async () => {
    const got = await page.locator("#link-table tbody tr").evaluateAll((all) => all.map((tr) => tr.textContent));
    return (got.length === 3 && got.every((t) => /up[\d.]+ ms/.test(t))) || got;
  });
  await page.getByRole("row", { name: "blaise" }).getByRole("button", { name: "Why here?" }).click();
  await until("the console says why blaise is in Lyon", 10, async () => {
    const text = await page.locator("#dialog-body").innerText();
    return text.startsWith("lyon has the lowest cost for participants from lyon") || text;
  });
  await page.keyboard.press("Escape");
  await page.screenshot({ path: path.join(ctx.out, "console-meeting.png"), fullPage: true });
}

async function drain(ctx) {
  const { console: page } = ctx;
  ctx.undo.push(() => cli(ctx.binary, "node", "undrain", "paris"));
  const button = page.getByRole("row", { name: "paris" }).getByRole("button", { name: "Drain…" });
  await button.click();
  await page.keyboard.press("Enter"); // on Cancel
  await shows(page, "nodes", "a drain that was cancelled changes nothing", [["paris", "serving voter"]]);
  await button.click();
  await page.getByRole("button", { name: "Drain paris" }).click();
  await shows(page, "nodes", "the console shows that paris is drained", [["paris", "drained voter", "0"]]);
  await until("ada is on another node", 10, async () => {
    const got = await rows(page, "room-body");
    return got.some((row) => row[0].endsWith("ada") && ["lyon", "marseille"].includes(row[1])) || got;
  });
  await page.screenshot({ path: path.join(ctx.out, "console-drained.png"), fullPage: true });
  await page.getByRole("row", { name: "paris" }).getByRole("button", { name: "Undrain" }).click();
  await shows(page, "nodes", "paris takes people again", [["paris", "serving voter"]]);
}

export default [
  { name: "three meet, and an operator looks", seconds: 60, run: enter, vital: true },
  { name: "the console shows who is where, and why", seconds: 60, run: look },
  { name: "a node drains from the console", seconds: 60, run: drain, allow: { reconnects: ["ada"] } },
  sessionHistory,
  ...screens,
];
