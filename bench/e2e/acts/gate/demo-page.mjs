// The first minute of a visitor: alone on the page, who brings a guest from another region, and stops a node.
import path from "node:path";
import { nodes } from "../../lib/addresses.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Person } from "../../lib/people.mjs";

const tiles = (page) =>
  page.locator("#grid > li").evaluateAll((all) =>
    all.map((li) => ({ who: li.querySelector(".who").textContent, where: li.querySelector(".where").textContent, time: li.querySelector("video").currentTime })),
  );

/** Waits until the guest's picture moves, and returns where the page says that everybody is. */
async function seen(page) {
  let before = null;
  await until("the picture of the guest moves", 15, async () => {
    const guest = (await tiles(page)).find((t) => t.who.startsWith("Camille"));
    before ??= guest?.time || null;
    return (before !== null && guest.time > before) || guest || "no guest";
  });
  return (await tiles(page)).sort((a, b) => a.who.localeCompare(b.who)).map((t) => t.where);
}

async function guest(ctx) {
  const view = await open(ctx.browser, "visitor", `${nodes.paris.http}/r/${ctx.room}#region=paris&name=Ann`, ctx.out, { locale: "en-GB" });
  ctx.guests.push({ view });
  const { page } = view;
  await page.locator("#region-list input:checked").waitFor({ state: "attached" });
  await page.click("#go");
  await page.getByRole("button", { name: "Bring a guest from Lyon" }).click();
  const places = await seen(page);
  assert(places.join() === "Paris,Lyon", `the page says that Ann and the guest are in ${places}`);
  await page.screenshot({ path: path.join(ctx.out, "demo-guest.png") });
}

async function exchangeData({ people: { ada, blaise } }, text) {
  for (const [from, to] of [[ada, blaise], [blaise, ada]]) {
    await until(`${to.name} receives data from ${from.name} ${text} the crash`, 5, async () => {
      await from.ask(5, "publishData", text, { reliable: true });
      return (await to.seen({ type: "data", text })).length > 0;
    });
  }
}

async function stop(ctx) {
  const { page } = ctx.guests[0].view;
  for (const [name, region] of [["ada", "paris"], ["blaise", "lyon"]]) {
    ctx.people[name] = await Person.enter(ctx, `${ctx.room}-sdk`, { name, url: `${nodes.lyon.ws}?region=${region}` }, { publish: false });
  }
  await exchangeData(ctx, "before");
  await page.getByRole("button", { name: "Stop the node in Paris" }).press("Enter");
  let said;
  await until("the page says for how long nothing came", 15, async () => {
    said = await page.textContent("#demo-said");
    return /^Back after [\d.]+ s, on (Lyon|Marseille)\.$/.test(said) || said;
  });
  ctx.report.figure("a node stops under the meeting page", said);
  assert(!(await seen(page)).includes("Paris"), "somebody is still in Paris");
  await page.screenshot({ path: path.join(ctx.out, "demo-stopped.png") });
  await until("the node of Paris runs again", 20, async () => {
    const button = await page.textContent("#demo-stop");
    return button.startsWith("Stop the node") || button;
  });
  // A node that shuts down instead of crashing closes the data channels, and a resume does not reopen them.
  await ctx.people.ada.reconnected(0);
  await exchangeData(ctx, "after");
}

async function leave(ctx) {
  await ctx.guests[0].view.page.click("#leave");
  await until("the guest leaves with the visitor", 5, async () => {
    const { rooms = [] } = JSON.parse(await cli(ctx.binary, "status", "--json"));
    return !rooms.some((r) => r.name === ctx.room && r.participants > 0) || rooms;
  });
}

export default [
  { name: "a visitor brings a guest from another region", seconds: 40, run: guest, vital: true },
  { name: "the meeting goes on when the node of the visitor stops", seconds: 60, run: stop, vital: true, allow: { reconnects: ["visitor", "ada"] } },
  { name: "the guest leaves with the visitor", seconds: 20, run: leave },
];
