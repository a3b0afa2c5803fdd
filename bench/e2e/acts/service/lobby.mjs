// The lobby and the header of the meeting service on one node: on small phones, while the node hangs, and after a
// sign-in has ended.
import path from "node:path";
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { PORT } from "../../lib/identityproviders.mjs";
import { signIn, startProvider } from "../../lib/provider.mjs";
import { strings } from "../../lib/texts.mjs";
import { TownHall } from "../../lib/townhall.mjs";

const { en } = strings;
const PHONES = [{ width: 360, height: 640 }, { width: 390, height: 844 }];
/** In ms: longer than the page's IDLE_TIMEOUT. */
const ABSENCE = 70_000;

async function visit(ctx, name, url, viewport) {
  const options = { locale: "en-GB", ignoreHTTPSErrors: true, viewport };
  const view = await open(await ctx.hall.deployment.chromium(), name, url, ctx.out, options);
  ctx.guests.push({ view });
  return new KeyboardUser(view, ctx.findings, process.env.SCREENSHOTS && ctx.out);
}

/** Sends a request with the page's cookies, behind the page's back. */
const post = (page, url, body = {}) => page.evaluate(async ([url, body]) =>
  (await fetch(url, { method: "POST", headers: { "Content-Type": "application/json" }, body })).json(), [url, JSON.stringify(body)]);

/** Fails for what axe-core has found. */
const step = (run) => async (ctx) => {
  ctx.findings ??= new Set();
  ctx.findings.clear();
  await run(ctx);
  assert(ctx.findings.size === 0, [...ctx.findings].join("\n"));
};

/** @type {import("../../lib/identityproviders.mjs").Starter} */
async function startStandardProvider(ctx, url, origin) {
  const provider = await startProvider([origin], { algorithm: "ES256", proxy: { url, port: PORT } });
  ctx.undo.push(provider.close);
  return provider;
}

async function create(ctx) {
  const { origin, deployment } = ctx.hall = await TownHall.open(ctx, startStandardProvider, ["paris"], {});
  ctx.node = deployment.child("paris");
  const { page } = ctx.host = await visit(ctx, "host", `${origin}/m/`, DESKTOP.viewport);
  await signIn(page, "host@example.org");
  await page.setViewportSize(PHONES[1]);
  await until("a meeting is created", 10, async () => {
    const created = await post(page, "/m/api/meetings", { title: "Town council", access: "waiting_room" });
    ctx.link = origin + created.path;
    return Boolean(created.path) || created;
  });
  await page.goto(ctx.link);
  await ctx.host.check("lobby-host", "#mirror");
  await page.click("#with-camera"); // saves CPU time
  await page.click("#go");
  await ctx.host.sees("#meeting");
  await ctx.host.press("#more");
  await ctx.host.check("more", "#more-menu h2", en.moreView);
  assert(await page.locator("#more-menu > button").count() === 0, "a button of the More menu is in no group");
  await ctx.host.escapeTo("#more");
}

async function fitPhones(ctx) {
  const { page } = ctx.guest = await visit(ctx, "guest", ctx.link, PHONES[0]);
  await ctx.guest.check("lobby-guest", "#mirror");
  for (const viewport of PHONES) {
    await page.setViewportSize(viewport);
    await page.evaluate(() => scrollTo(0, 0));
    await page.screenshot({ path: path.join(ctx.out, `lobby-${viewport.width}.png`) });
    const [name, go, companion] = await Promise.all(["#name", "#go", ".companion-part"].map((part) => page.locator(part).boundingBox()));
    assert(go.y + go.height <= viewport.height, `Join is below the fold at ${viewport.width} px`);
    assert(name.y + name.height <= go.y && go.y < companion.y, `Join is out of place at ${viewport.width} px`);
  }
  await page.fill("#name", "Ada");
}

/** Runs steps while the node is stopped. */
async function whileHung({ node }, steps) {
  node.kill("SIGSTOP");
  try {
    await steps();
  } finally {
    node.kill("SIGCONT");
  }
}

/** Moves the page's wall clock on, as if nobody had touched it for a while. */
const walkAway = (page) => page.evaluate((ms) => {
  const { now } = Date;
  Date.now = () => now() + ms;
}, ABSENCE);

async function entersMuted(guest) {
  await guest.sees("#problems", en.mutedAfterWait);
  assert(await guest.page.locator("#microphone.off, #camera.off").count() === 2, "a device is on");
}

async function admitLate({ hall, host, guest }) {
  await guest.sees(".join-terms", en.joinWillWait);
  await guest.press("#go");
  await guest.check("waiting", "#waiting", en.waitingUnattended);
  await walkAway(guest.page);
  await host.press("#waiting-admit");
  await entersMuted(guest);
  assert(!/paris/i.test(await guest.page.textContent(".bar") + await guest.page.textContent("#grid")), "the call names a region");
  await host.page.goto(`${hall.origin}/m/`);
  await guest.press("#leave");
  await guest.sees("#outcome");
  await guest.page.reload();
  await guest.sees(".join-terms", en.joinAsGuest);
  assert(!(await guest.page.textContent("#join")).includes(en.joinWillWait), "an admitted guest is told to wait");
}

async function cancelJoin(ctx) {
  const { guest } = ctx, { page } = guest, answered = page.waitForResponse("**/join");
  await whileHung(ctx, async () => {
    await guest.press("#go");
    await page.getByText(en.joinUnanswered).waitFor({ timeout: 6000 });
    await page.screenshot({ path: path.join(ctx.out, "lobby-unanswered.png") });
    await guest.press("#cancel-join");
    await guest.sees("#go:focus:not([aria-disabled])");
  });
  await answered;
  await page.waitForResponse("**/notices");
  assert(await page.evaluate(() => !globalThis.maille.call), "the page has joined although the user cancelled");
}

async function cancelSocket(ctx) {
  const { guest, node } = ctx, { page } = guest;
  await page.exposeFunction("stopNode", () => void node.kill("SIGSTOP"));
  await page.evaluate(() => {
    const { fetch } = globalThis;
    globalThis.fetch = async (url, options) => {
      const response = await fetch(url, options);
      if (!String(url).endsWith("/join")) return response;
      globalThis.fetch = fetch;
      await response.clone().text();
      await globalThis.stopNode();
      return response;
    };
  });
  try {
    await guest.press("#go");
    await until("the page has its token", 5, () => page.evaluate(() => Boolean(globalThis.maille.call)));
    await guest.check("unanswered", "#join-delay", en.joinUnanswered);
    await guest.press("#cancel-join");
    await guest.sees("#go:focus:not([aria-disabled])");
    assert(await page.evaluate(() => !globalThis.maille.call), "the page still connects");
  } finally {
    node.kill("SIGCONT");
  }
}

async function answerLate(ctx) {
  const { guest } = ctx;
  for (const input of ["microphone", "camera"]) await guest.press(`#with-${input}.off`);
  await whileHung(ctx, async () => {
    await guest.press("#go");
    await guest.sees("#join-delay", en.joinUnanswered);
    await walkAway(guest.page);
  });
  await entersMuted(guest);
  await guest.press("#leave");
}

async function lapse({ host, link }) {
  const { page } = host, title = "#meeting-title";
  await page.goto(`${link}#settings`);
  await page.fill(title, "Budget");
  await post(page, "/auth/signout"); // as another tab would
  await host.check("lapsed", "#lapse", en.signInKeepsDrafts);
  assert(await page.isHidden("#account"), "the header keeps the user's name");
  assert(await page.inputValue(title) === "Budget", "the end of the session has taken the draft away");
  await page.click("#sign-in"); // the provider still knows the user
  await page.waitForSelector("#account", { state: "attached" });
  assert(await page.inputValue(title) === "Budget", "the sign-in has lost the draft");
}

async function signOut({ host }) {
  await host.press("#sign-out");
  await host.check("sign-out", "#consequence", en.signOutLosesDrafts);
  await host.press("#confirm-yes");
  await host.page.click("#log-out");
  await host.sees("#sign-in");
  const kept = await host.page.evaluate(() => JSON.stringify(sessionStorage));
  assert(!kept.includes("Budget"), "the draft has outlived the sign-out");
}

export default {
  name: "service-lobby",
  cases: Object.entries({
    "a host joins on a phone, whose More menu has headings": create,
    "Join is above the fold of a small phone": fitPhones,
    "a guest who is admitted after a long wait enters muted, and need not wait again": admitLate,
    "the node hangs; the lobby says so, and a cancelled join stays cancelled": cancelJoin,
    "the node hangs after it has issued the token; the user can cancel": cancelSocket,
    "the node answers after the user has left, who enters muted": answerLate,
    "the header follows the session, and a draft survives a new sign-in": lapse,
    "signing out asks before it discards a draft": signOut,
  }).map(([name, run]) => ({ name, seconds: 60, vital: true, run: step(run) })),
};
