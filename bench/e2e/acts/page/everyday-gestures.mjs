// Everyday gestures on the call screen: double clicks, Back, a second tab, long pastes, and typing while things change.
// A German host uses a desktop, a French guest a phone, and a Dutch guest Firefox. Screenshots are kept.
import { setTimeout as sleep } from "node:timers/promises";
import { KeyboardUser } from "../../lib/accessibility.mjs";
import { assert, until } from "../../lib/check.mjs";
import { openOffice, say, shows } from "../../lib/meetingservice.mjs";
import { strings } from "../../lib/texts.mjs";
import { DESK, PHONE, arrive, assertSteady, choose, join, look, messagesOf } from "./visitors.mjs";

const { de, fr } = strings;

async function start(ctx) {
  const office = ctx.office = await openOffice(ctx, { access: "waiting_room", clientSites: ["chromium", "firefox"] });
  const host = ctx.host = await arrive(ctx, "Odile Marchand (DRH)", "de", { ...DESK, link: office.meeting.host });
  await look(ctx, host, "lobby");
  await join(host, "camera");
  ctx.findings = new Set();
}

async function doubleClick(page, selector) {
  await page.locator(selector).first().hover();
  for (const clickCount of [1, 2]) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await sleep(250); // long enough for the page to show the first click's effect
  }
}

async function admitOne(ctx) {
  const { host } = ctx;
  ctx.guest = await arrive(ctx, "Émile Benali", "fr", { ...PHONE, clockError: 5 * 3600_000 });
  await look(ctx, ctx.guest, "lobby-phone");
  await ctx.guest.click("#go");
  await shows(host, "#cards", "Émile");
  ctx.firefox = await arrive(ctx, "ليلى حداد", "nl", { browser: "firefox" });
  await ctx.firefox.click("#go");
  await shows(host, "#cards", "1 weitere Person");
  await look(ctx, host, "knock");
  await doubleClick(host, "#waiting-admit");
  await shows(ctx.guest, "#meeting");
  await shows(host, "#cards", "ليلى");
  await sleep(2500); // one who waits asks every 2 s
  await shows(ctx.firefox, "#waiting");
  await host.click("#waiting-admit");
  await shows(ctx.firefox, "#meeting");
  const faces = await ctx.guest.$$eval(".face", (all) => all.map(({ textContent }) => textContent).sort());
  assert(faces.includes("OM") && faces.includes("ÉB"), `the initials are ${faces}`);
}

async function deleteOne(ctx) {
  const { host, guest, firefox } = ctx;
  await host.click("#chat-toggle");
  await say(guest, "Bonjour");
  await say(firefox, "مرحبا، كيف حالكم؟");
  await shows(host, "#messages", "مرحبا");
  await say(host, "Vertraulich");
  await shows(guest, "#chat-count", "2");
  await shows(guest, "#notice", "Vertraulich");
  assert(await host.locator("#messages button").first().evaluate((b) => getComputedStyle(b).opacity) === "0",
    "Delete shows without the pointer");
  await say(firefox, "Laatste");
  await shows(guest, "#notice", "Laatste");
  await look(ctx, host, "chat");
  await look(ctx, guest, "notice-phone");
  await doubleClick(host, "#messages > :nth-child(3) button");
  await doubleClick(host, "#confirm-yes");
  await shows(guest, "#chat-count", "2");
  await host.click("#messages > :last-child button");
  await host.click("#confirm-yes");
  await shows(guest, "#chat-count", "1");
  assert(!(await guest.textContent("#notice")).includes("Laatste"), "a deleted message stays in the notice");
  assert(await guest.getAttribute("#chat-toggle", "aria-label") === "Discussion, 1 message non lu", "wrong plural");
  assert((await messagesOf(host)).length === 2, `a double click leaves ${await messagesOf(host)}`);
  const directions = await host.$$eval("#messages .body",
    (all) => all.map((e) => getComputedStyle(e).direction).sort());
  assert(`${directions}` === "ltr,rtl", `the messages run ${directions}`);
  for (const page of [host, guest]) {
    const times = await page.$$eval("#messages time", (all) => all.map(({ dateTime }) => Date.parse(dateTime)));
    assert(times.every((time) => Math.abs(time - Date.now()) < 600_000), "a wrong clock dates a message");
  }
}

async function typeWhileChatCloses({ host, firefox }) {
  await firefox.click("#chat-toggle");
  await firefox.keyboard.type("Een vraag");
  await choose(host, "#chat-mode", "hosts");
  await shows(firefox, "#notice", strings.nl.chatLimited);
  for (const key of ["Tab", "Enter"]) await firefox.keyboard.press(key);
  const state = () => firefox.evaluate(() =>
    [document.activeElement.id, document.getElementById("text").value,
      document.getElementById("microphone").className]);
  assert(`${await state()}` === "text,Een vraag,off", `the focus, the draft and the microphone are ${await state()}`);
  await choose(host, "#chat-mode", "everyone");
  await until("the chat opens", 5, () => firefox.$eval("#text", (field) => !field.readOnly));
  await firefox.keyboard.press("Enter");
  await shows(host, "#messages", "Een vraag");
}

async function pasteTooMuch({ host }) {
  await host.fill("#text", "x".repeat(8001));
  for (const key of ["Control+a", "Control+x", "Control+v", "Enter"]) await host.keyboard.press(key);
  await shows(host, "#chat-too-long", "1 Zeichen zu lang");
  for (const key of ["Backspace", "Enter"]) await host.keyboard.press(key);
  await until("the whole message is sent", 5, async () => (await messagesOf(host)).at(-1).length === 8000);
  await host.click("#people-toggle");
  await host.focus("#people-search");
  await host.keyboard.press("Control+v");
  await until("a field with a limit keeps the paste, and objects", 3, () =>
    host.$eval("#people-search", ({ value, validity }) => value.length === 8001 && validity.tooLong));
  await host.fill("#people-search", "");
}

async function goBack(ctx) {
  const { guest, firefox } = ctx;
  await guest.tap("#chat-toggle");
  await look(ctx, guest, "chat-phone");
  for (const page of [guest, firefox]) {
    for (const [selector, text] of [["#grid"], ["#notice", (page === guest ? fr : strings.nl).backStays]]) {
      await page.evaluate(() => history.back());
      await until("Back has closed the chat", 3, () => page.evaluate(() =>
        document.getElementById("chat").hidden && Boolean(history.state?.inCall)));
      await shows(page, selector, text);
    }
  }
}

/** Runs in the page. Adds a card like that of the problems, which the next redraw would overwrite. */
function addProblemCard([text, label]) {
  const card = document.getElementById("problems").parentElement.cloneNode(true);
  Object.assign(card.dataset, { level: "act", added: "" });
  card.firstElementChild.textContent = text;
  const close = Object.assign(document.getElementById("chat-close").cloneNode(true), { id: "" });
  const offer = Object.assign(document.createElement("button"), { id: "low-bandwidth-offer", textContent: label });
  card.replaceChildren(card.firstElementChild, offer, close);
  document.getElementById("cards-extra").append(card);
}

async function showCardsOverChat(ctx) {
  const { guest } = ctx, original = guest.viewportSize();
  await guest.tap("#chat-toggle");
  for (const size of [{ width: 420, height: 560 }, { width: 320, height: 480 }, { width: 667, height: 331 }]) {
    await guest.setViewportSize(size);
    const before = await guest.locator("#text").boundingBox();
    const texts = [`${fr.screenDenied} ${fr.poorConnection}`, fr.lowBandwidthStart];
    for (let i = 0; i < 2; i++) await guest.evaluate(addProblemCard, texts);
    await look(ctx, guest, `cards-${size.width}`);
    const after = await guest.locator("#text").boundingBox();
    await guest.$$eval("[data-added]", (cards) => cards.forEach((card) => card.remove()));
    assert(after.y === before.y, `at ${size.width} px, cards move the chat's field from ${before.y} to ${after.y}`);
  }
  await guest.setViewportSize(original);
  await guest.tap("#chat-close");
}

async function useMenusOnPhone(ctx) {
  const { guest } = ctx;
  await guest.tap("#hand");
  await guest.tap("#more");
  await look(ctx, guest, "more-phone");
  // Like Safari on iOS 17, the browser then does not close it.
  await guest.$eval("#microphone-menu", (menu) => { menu.popover = "manual"; });
  await guest.tap("#microphone-options");
  await look(ctx, guest, "microphone-phone");
  await guest.touchscreen.tap(195, 200);
  await guest.waitForSelector("#microphone-menu", { state: "hidden" });
  await guest.tap("#hands");
  await shows(guest, "#status", "1. Émile Benali");
  await guest.tap("#status button");
  await guest.waitForSelector("#status", { state: "hidden" });
}

const playing = (page) => page.$$eval("#sounds audio", (all) => all.filter(({ paused }) => !paused).length);

async function openSecondTab(ctx) {
  const { host, guest } = ctx;
  for (const page of [host, guest]) await page.click("#microphone.off");
  await until("the host hears the guest", 10, async () => await playing(host) === 1);
  await host.$eval("#sounds audio", (audio) => audio.pause()); // as iOS does for an alarm
  await until("paused audio restarts", 3, async () => await playing(host) === 1);

  const second = await host.context().newPage();
  await second.goto(host.url());
  await shows(second, "#other-tab", de.otherTab);
  await join(second, "microphone");
  await shows(host, "#banner", de.audioElsewhere);
  await shows(host, "#microphone.off");
  assert(await playing(host) === 0, "both tabs play audio");
  await look(ctx, host, "second-tab");
  await host.click("#microphone");
  await shows(second, "#banner", de.audioElsewhere);
  await shows(second, "#microphone.off");
  await second.click("#sound");
  await shows(host, "#banner", de.audioElsewhere);
  await second.close();
  await until("the audio returns", 10, async () => await playing(host) > 0 && !await host.textContent("#banner"));
}

async function visitAgain({ host, firefox }) {
  for (const [page, context] of [[host, host.context()], [firefox, firefox.browserContext()]]) {
    const tab = await context.newPage();
    await tab.goto(page.url());
    await shows(tab, "#other-tab");
    const files = await tab.evaluate(() => performance.getEntriesByType("resource")
      .filter(({ name }) => /\.(js|css)\b/.test(name)).map(({ name, transferSize }) => ({ name, transferSize })));
    await tab.close();
    const requested = files.filter(({ transferSize }) => transferSize > 0).map(({ name }) => name);
    assert(files.length > 0 && requested.length === 0, `of ${files.length} files, these are requested: ${requested}`);
  }
}

async function zoom(ctx) {
  const { host, guest, firefox, findings } = ctx;
  for (const page of [host, guest, firefox]) await assertSteady(page);
  await host.click("#chat-toggle");
  await new KeyboardUser({ page: host }, findings).check("chat", "#messages");
  await host.setViewportSize({ width: 320, height: 180 }); // 1280×720 at 400%
  await look(ctx, host, "zoom");
  const { height } = await host.locator("#messages").boundingBox();
  assert(height >= 120, `at 400% zoom, the chat is ${height} px high`);
  assert(findings.size === 0, [...findings].join("\n"));
}

export default {
  name: "page-everyday-gestures",
  cases: [
    { name: "a host joins", seconds: 20, vital: true, run: start },
    { name: "a double click admits one visitor", seconds: 30, vital: true, run: admitOne },
    { name: "a double click deletes one message, from the notice and the count too", seconds: 20, run: deleteOne },
    { name: "a typist keeps the focus and the draft when the chat is limited", seconds: 15, run: typeWhileChatCloses },
    { name: "a long paste is kept", seconds: 10, run: pasteTooMuch },
    { name: "Back closes the chat, and not the call", seconds: 10, run: goBack },
    { name: "long notices leave a phone's chat field in place", seconds: 10, run: showCardsOverChat },
    { name: "a phone has the hand in its toolbar, and its menus close", seconds: 10, run: useMenusOnPhone },
    { name: "one tab at a time has the audio, which restarts after a pause", seconds: 30, run: openSecondTab },
    { name: "a second visit requests no script or style sheet", seconds: 20, run: visitAgain },
    { name: "nothing has moved or overlapped, and the chat is usable at 400% zoom", seconds: 15, run: zoom },
  ],
};
