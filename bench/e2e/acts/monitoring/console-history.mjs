// The session history in the console, during the meeting that console.mjs starts.
import path from "node:path";
import { nodes } from "../../lib/addresses.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { token } from "../../lib/token.mjs";

const HOSTILE = "<img src=x onerror=alert(1)>&view=#";

/** Joins with signalling only, and leaves before any media connects. */
async function abandonJoin(ctx) {
  const url = `${nodes.lyon.ws}/rtc?protocol=15&access_token=${token(ctx.room, HOSTILE)}`;
  const view = await open(ctx.browser, "hostile", ctx.site.url, ctx.out);
  ctx.guests.push({ view });
  await view.page.evaluate((url) => new Promise((resolve, reject) => {
    const socket = new WebSocket(url);
    socket.onmessage = () => socket.send(new Uint8Array([0x42, 0])); // SignalRequest with an empty leave
    socket.onclose = () => resolve();
    socket.onerror = () => reject(new Error("the join was refused"));
  }), url);
}

async function explore(ctx) {
  const { console: page, room } = ctx;
  const follow = async (name, heading) => {
    await page.getByRole("link", { name, exact: true }).first().press("Enter");
    await page.getByRole("heading", { name: heading, exact: true }).waitFor();
    assert(await page.locator("img").count() === 0, "an identity was parsed as HTML");
  };
  await abandonJoin(ctx);
  await until("every session is listed, and blaise has been sampled", 20, async () => {
    const { sessions } = JSON.parse(await cli(ctx.binary, "sessions", "--room", room, "--since", "1h", "--json"));
    return (sessions.some((s) => s.identity === HOSTILE && !s.live) && sessions.some((s) => s.identity === "blaise" && s.totals?.rtt_samples > 0)) || sessions;
  });

  await follow("Sessions", "Sessions");
  await page.keyboard.press("/");
  await page.keyboard.insertText(HOSTILE);
  await page.keyboard.press("Enter");
  await page.getByText(/^1 session, newest first/).waitFor();
  await follow(HOSTILE, `${HOSTILE} in ${room}`);
  await follow("Meeting timeline", `Meeting in ${room}`);
  const adasName = await ctx.people.ada.do(5, (client) => client.room.localParticipant.name);
  const names = await page.locator(".timeline tbody th").allTextContents();
  assert(names.sort().join() === [adasName, HOSTILE, "blaise", "cleo"].join(), `the timeline's rows are ${names}`);
  await page.screenshot({ path: path.join(ctx.out, "console-timeline.png") });

  await follow("blaise", `blaise in ${room}`);
  await page.reload(); // the address alone identifies the view
  const line = await page.getByRole("img", { name: "Round-trip time over time" }).locator("path").first().getAttribute("d");
  assert(/^M[\d. MHV]+$/.test(line), `the RTT chart draws "${line}"`);
  await follow("Networks", "Worst networks");
  await page.getByText(/networks?, most poor time first/).waitFor();
}

export default { name: "the console finds a session, and shows its meeting's timeline and its charts", seconds: 60, run: explore };
