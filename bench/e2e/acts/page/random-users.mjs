// Users who click, double-click, type, go back, open tabs, unplug, reload, sleep and lose the network or their node, in
// seeded bursts. A steady colleague sees what arrives.
// BURSTS=7-9 selects the seeds; Firefox plays every fifth too. make test-js plays 500 users against the page's
// model. The invariants are:
// - Nothing is sent unless the user chose it and the button says so.
// - Audio plays on the chosen speaker, and a lost device is replaced with a notice.
// - The meeting returns with the network, and chat that is shown as sent arrives.
// - A private message reaches nobody else, and a file arrives whole.
// - Errors are in the user's language.
// - Controls stay in place, nothing overlaps, and a typist keeps the focus and the draft.
import { setTimeout as sleep } from "node:timers/promises";
import { startAudioServer } from "../../lib/audioserver.mjs";
import { open } from "../../lib/browser.mjs";
import { address, chatText, fetchFile, sendFile } from "../../lib/chat.mjs";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { openOffice, say, shows } from "../../lib/meetingservice.mjs";
import { seeded } from "../../lib/random.mjs";
import { strings } from "../../lib/texts.mjs";
import { installDesk } from "./page/desk.mjs";
import { watchLayout } from "./page/layout.mjs";

const [FIRST, LAST = FIRST] = (process.env.BURSTS ?? "1-40").split("-").map(Number);
const SEEDS = Array.from({ length: LAST - FIRST + 1 }, (_, i) => FIRST + i);
/** Each user has a browser and a network of their own. */
const USERS = { odd: (seed) => seed % 2 === 1, even: (seed) => seed % 2 === 0, firefox: (seed) => seed % 5 === 0 };
const ACTIONS = {
  press: 8, choose: 4, replug: 3, say: 4, hear: 2, typeOutside: 1, refuseScreen: 1, doubleClick: 3, back: 2, draft: 2,
  secondTab: 1, hand: 1, whisper: 2, file: 2, saveChat: 1, sitDown: 1, muteSpeaker: 1, background: 1, rename: 1,
};
const FAULTS = { outage: 3, sleep: 2, reload: 2, crash: 3 };
const ACTIONS_PER_PHASE = 4, PAUSE_LIMIT_MS = 300;
/** The page drops a click on a control that has appeared under the pointer less than this long ago. */
const AIM_TIME_MS = 400;
/** Every ordered selection of some names. */
const selections = (names) =>
  names.flatMap((name) => [[], ...selections(names.filter((other) => other !== name))].map((rest) => [name, ...rest]));
/** A page may report the outages of the other users. The colleague has none. */
const UNHEARD = selections(Object.keys(USERS).map((name) => `${name} (invité)`))
  .map((names) => strings.fr.unheard.replace("{names}", new Intl.ListFormat("fr").format(names)));
const TEXTS = [...Object.values(strings.fr).filter((text) => typeof text === "string"), ...UNHEARD]
  .sort((a, b) => b.length - a.length);

/** In bytes. It takes a few requests. */
const FILE_SIZE = 20_000;
/** In ms: the rate at which a node renames a participant. */
const RENAME_INTERVAL = 30_000;

const messages = (page, selector) => page.$$eval(`#messages ${selector} .body`, (bodies) => bodies.map((body) => body.textContent));

/** Runs in the colleague's page. Returns the sources of which media arrives. */
async function arriving(client, name) {
  const tracks = client.session.roster.others().find((p) => p.shortName === name)?.tracks ?? [];
  const sources = tracks.filter((track) => !track.muted).map((track) => ["", "camera", "microphone", "screen_share"][track.source]).sort();
  const count = () => Promise.all(sources.map(async (source) => {
    const row = [...(await client.remote(name, source).receiver?.getStats())?.values() ?? []].find(({ type }) => type === "inbound-rtp");
    return row?.framesDecoded ?? row?.packetsReceived;
  }));
  const before = await count();
  await new Promise((resolve) => setTimeout(resolve, 700));
  return (await count()).map((n, i) => (n > before[i] ? sources[i].replace("_share", "") : `dead ${sources[i]}`));
}

class User {
  #count = 0;
  /** The colleague's messages since this page joined. */
  #addressed = [];
  #shownAsSent = new Set();
  #offline = false;
  /** The texts of the messages with a file, which has the same name. */
  #files = new Set();
  /** What needs a settled page, and so waits for the end of the burst. */
  #postponed = new Set();
  #renamedAt = 0;

  constructor(office, colleague, name) {
    Object.assign(this, { office, colleague, name, shownName: name });
  }

  async start(ctx) {
    const { deployment, guestURL } = this.office, browser = await deployment.launch(this.name === "firefox" ? "firefox" : "chromium", this.name, this.name);
    const view = await open(browser, this.name, new URL("/readyz", guestURL).href, deployment.out, { viewport: { width: 420, height: 560 } });
    ctx.guests.push({ view });
    const page = (this.page = view.page);
    const addScript = (page.addInitScript ?? page.evaluateOnNewDocument).bind(page);
    await addScript(installDesk, TEXTS);
    await addScript(watchLayout);
    await page.goto(guestURL);
    await this.#join();
  }

  async #join() {
    await shows(this.page, "#regions-open");
    await this.page.evaluate((name) => {
      document.getElementById("name").value = name;
      [...document.querySelectorAll("#region-list label")].find((label) => label.textContent.includes("Lyon"))?.click();
      document.getElementById("go").click();
    }, this.shownName);
    await shows(this.page, "#meeting");
    await address(this.page, strings.fr.to_everyone);
    this.#addressed = [];
  }

  #desk(method, ...args) {
    return this.page.evaluate(([method, args]) => window.desk[method](...args), [method, args]);
  }

  async #act({ below, pick, weighted }) {
    for (let i = 0; i < ACTIONS_PER_PHASE; i++) {
      const action = weighted(ACTIONS), text = `${this.name} ${this.#count++}`;
      if (action === "press") await this.#desk(action, pick(["microphone", "camera", "screen"]));
      else if (action === "choose") await this.#desk(action, pick(["microphone", "camera", "speaker"]), pick(["laptop", "dock", "dock"]));
      else if (action === "say") await say(this.page, text);
      else if (action === "hear") await say(this.colleague.view.page, text).then(() => this.#addressed.push(text));
      else if (action === "typeOutside") await this.page.type("#meeting-name", "vu, merci");
      else if (action === "doubleClick") await this.#doubleClick(pick(["microphone", "camera"]));
      else if (action === "back") await this.#back();
      else if (action === "draft") await this.#draft(text);
      else if (action === "secondTab") await this.#secondTab();
      else if (action === "whisper") await this.#whisper();
      else if (action === "file") await this.#sendFile(text);
      else if (action === "background" || action === "rename") this.#postponed.add(action);
      else await this.#desk(action);
      await sleep(below(PAUSE_LIMIT_MS));
    }
  }

  async #whisper() {
    await address(this.page, "colleague");
    await say(this.page, `whispered by ${this.name} ${this.#count++}`);
    await address(this.page, strings.fr.to_everyone);
  }

  #sendFile(text) {
    this.#files.add(text);
    return sendFile(this.page, { name: `${text}.txt`, content: "x", repeat: FILE_SIZE }, text);
  }

  /** Returns what is wrong with the files that are shown as sent, and with the private messages. */
  async #chatFaults() {
    const faults = [];
    for (const text of [...this.#files].filter((file) => this.#shownAsSent.has(file))) {
      const { size } = await fetchFile(this.colleague.view.page, `${text}.txt`);
      if (size !== FILE_SIZE) faults.push(`chat: ${text}.txt has ${size} bytes`);
    }
    this.#files.clear();
    const overheard = [...(await chatText(this.page)).matchAll(/whispered by (\w+)/g)]
      .filter(([, by]) => by !== this.name);
    return [...faults, ...overheard.map(([text]) => `chat: overheard "${text}"`)];
  }

  async #settle() {
    const check = async () => (await this.#unsettled()).join("\n") || true;
    return until("the page settles", 6, check).then(() => [], (err) => [err.message]);
  }

  /** The colleague must find the user under the new name, and get a camera with a background. */
  async #doPostponed() {
    const { page } = this, renames = this.#postponed.delete("rename") && Date.now() - this.#renamedAt > RENAME_INTERVAL;
    const background = this.#postponed.delete("background");
    if (renames) {
      this.shownName = `${this.name} ${this.#count++}`;
      this.#renamedAt = Date.now();
      await this.#desk("rename", strings.fr.renameSelf, this.shownName);
      await until("the dialog closes", 5, () => page.evaluate(() => !document.getElementById("new-name")));
      // No user can reach this button behind the dialog, which returns the focus to the panel.
      await page.$eval("#people-close", (button) => button.click());
    }
    if (background) await this.#desk("background", "office");
    const faults = renames || background ? await this.#settle() : [];
    if (background) await this.#desk("background", "none");
    return faults;
  }

  async #doubleClick(input) {
    const { mouse } = this.page, { x, y } = await this.#desk("aim", input);
    await mouse.move(x, y);
    await sleep(AIM_TIME_MS);
    await this.#desk("expectClick", input);
    await mouse.click(x, y, this.name === "firefox" ? { count: 2 } : { clickCount: 2 });
  }

  async #back() {
    await this.page.evaluate(() => new Promise((resolve) => {
      const timer = setInterval(() => history.state?.inCall && resolve(clearInterval(timer)), 200);
      history.back();
    }));
  }

  /** Types in the chat while a message arrives, and sends the text with the keyboard. */
  async #draft(text) {
    const { page } = this, heard = `${text} heard`;
    await this.#desk("openChat");
    await all([page.keyboard.type(text, { delay: 20 }), say(this.colleague.view.page, heard)]);
    this.#addressed.push(heard);
    const typed = await page.$eval("#text", ({ value }) => value);
    assert(typed === text, `${this.name} has typed "${typed}" instead of "${text}"`);
    for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
  }

  /** Opens the meeting again, as far as the warning. The page itself could not load while the network is down. */
  async #secondTab() {
    if (this.#offline) return;
    const tab = await (this.page.context ?? this.page.browserContext).call(this.page).newPage();
    await tab.goto(this.office.guestURL);
    await shows(tab, "#other-tab");
    await tab.close();
    await this.page.bringToFront();
  }

  async #noteSent() {
    const settled = ".mine:not([data-delivery=pending], [data-delivery=uploading], [data-delivery=failed])";
    for (const text of await messages(this.page, settled)) this.#shownAsSent.add(text);
  }

  async #suffer(fault, random) {
    const { office, page, name } = this, { deployment } = office;
    if (fault === "reload") {
      await this.#noteSent();
      await page.reload();
      return this.#join();
    }
    if (fault === "crash") { // one node at a time, and never the one that serves the page and the colleague
      return (office.crash = Promise.resolve(office.crash).then(async () => {
        const region = await page.evaluate(() => globalThis.maille.call?.state.room.self.region) === "nice" ? "nice" : "lyon";
        await all([deployment.crash(region), this.#act(random)]);
        await deployment.restart(region);
      }));
    }
    this.#offline = true;
    await office.setOffline(name, true);
    if (fault === "sleep") await this.#desk("sleep", 12);
    await this.#act(random);
    if (random.below(3) > 0) await shows(page, "#banner", strings.fr.reconnecting).then(() => this.#act(random));
    await office.setOffline(name, false);
    this.#offline = false;
  }

  async #unsettled() {
    const own = await this.#desk("unsettled");
    if (own.length) return own;
    await this.#noteSent();
    const wanted = Object.entries(await this.#desk("wanted")).flatMap(([input, on]) => (on ? input : [])).sort();
    const [arrived, there, here] = await all([
      this.colleague.do(5, arriving, this.shownName), messages(this.colleague.view.page, ""), messages(this.page, ""),
    ]);
    const missing = (texts, log) => texts.filter((text) => log.filter((line) => line === text).length !== 1).map((text) => `chat: "${text}" did not arrive once`);
    return [...missing([...this.#shownAsSent], there), ...missing(this.#addressed, here), ...(`${arrived}` === `${wanted}` ? [] : [`media: [${arrived}] arrive instead of [${wanted}]`])];
  }

  async burst(seed) {
    const random = seeded(seed), fault = random.weighted(FAULTS), title = `seed ${seed} (${fault}, ${this.name})`, began = Date.now();
    await this.#act(random);
    await this.#suffer(fault, random);
    await this.#act(random);
    const unsettled = await this.#settle();
    if (!unsettled.length) unsettled.push(...await this.#chatFaults(), ...await this.#doPostponed());
    const violations = [
      ...await this.#desk("violations"), ...await this.page.evaluate(() => window.layoutFaults()), ...unsettled,
    ];
    console.log(`     ${title}: ${violations.join("\n") || "no violation"}, ${Math.round((Date.now() - began) / 1000)} s`);
    assert(violations.length === 0, `${title} has violations`);
    this.#shownAsSent.clear();
    this.#addressed = [];
  }
}

async function run(ctx) {
  const office = await openOffice(ctx, {
    regions: ["paris", "lyon", "nice"], clientSites: ["chromium", ...Object.keys(USERS)], firefoxEnv: await startAudioServer(ctx),
    settings: () => ({ meetings: { enabled: true, chat_file_mb: 1 } }),
  });
  // Wide enough for every camera and screen.
  const colleague = await office.enter("colleague", { context: { viewport: { width: 1500, height: 1200 }, deviceScaleFactor: 0.3 } });
  await colleague.ask(5, "microphone", true);
  await all(Object.entries(USERS).filter(([, plays]) => SEEDS.some(plays)).map(async ([name, plays]) => {
    const user = new User(office, colleague, name);
    await user.start(ctx);
    for (const seed of SEEDS.filter(plays)) await user.burst(seed);
    await user.page.goto("about:blank");
  }));
}

export default {
  name: "page-random", allow: { reconnects: Object.keys(USERS), tcp: Object.keys(USERS) },
  cases: [{ name: `${SEEDS.length} bursts violate no invariant`, seconds: 20 + 5 * SEEDS.length, run }],
};
