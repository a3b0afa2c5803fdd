// One user with a browser and a network of their own. They use the keyboard, because the page drops a click on a control
// that has only just appeared.
import { setTimeout as sleep } from "node:timers/promises";
import { open } from "../../../lib/browser.mjs";
import { Failure, until } from "../../../lib/check.mjs";

/** In ms. It is long enough for a page to claim a success, and TCP still retransmits soon after it. */
const OUTAGE_DURATION = 1000;
/** In seconds, before the patience of until. */
const STEP_TIMEOUT = 3;
/** A desktop with few pixels to paint. */
const CONTEXT = {
  locale: "en-GB", ignoreHTTPSErrors: true, reducedMotion: "reduce", viewport: { width: 1400, height: 800 },
  deviceScaleFactor: 0.5,
};

/**
 * Reports whether something becomes true, where a timeout is a verdict on the page.
 * @param {() => Promise<boolean>} probe
 * @param {number} [seconds]
 */
export const eventually = (probe, seconds = STEP_TIMEOUT) => until("", seconds, probe).then(() => true, (err) => {
  if (err instanceof Failure) return false;
  throw err;
});

export class User {
  /** @type {import("./forms.mjs").Form | undefined} the one that they opened last */
  form;

  /**
   * @param {object} ctx the act's context
   * @param {{deployment: import("../../../lib/deployment.mjs").Deployment, journal: import("./rules.mjs").Journal}} stage
   * @param {string} name also that of their site, and the start of their email address
   */
  static async arrive(ctx, { deployment, journal }, name) {
    const origin = deployment.nodes.paris.page, browser = await deployment.launch("chromium", name, name);
    const view = await open(browser, name, `${origin}/m/`, deployment.out, CONTEXT);
    ctx.guests.push({ view });
    view.page.on("dialog", (dialog) => dialog.accept());
    return Object.assign(new User(), { name, email: `${name}@example.org`, page: view.page, origin, deployment, journal });
  }

  /** @param {string} step */
  note(step) { this.journal.note(`${this.name} ${step}`); }

  /** @param {string} selector */
  #visible(selector) { return this.page.locator(selector).filter({ visible: true }); }

  /** @param {string} selector */
  async sees(selector) { return await this.#visible(selector).count() > 0; }

  /** Returns the visible text of all that a selector matches. */
  async reads(selector) { return (await this.#visible(selector).allInnerTexts()).join("\n").trim(); }

  /** @param {string} selector */
  waitFor(selector) { return this.#visible(selector).first().waitFor(); }

  /** @param {string} selector */
  waitForNo(selector) { return this.#visible(selector).first().waitFor({ state: "hidden" }); }

  /** @param {string} selector */
  press(selector) { return this.#visible(selector).first().press("Enter"); }

  async reload() {
    this.note("reloads");
    await this.page.reload();
  }

  /** Waits until the previous screen has gone, if the history has another. */
  async goBack() {
    const { page } = this, url = page.url(), screen = await this.#visible("main").elementHandle();
    this.note("goes Back");
    await page.goBack();
    // The handle ends with its document.
    const isGone = () => screen.evaluate((element) => !element.isConnected).catch(() => true);
    if (page.url() !== url) await until("the screen changes", STEP_TIMEOUT, isGone);
  }

  /** Agrees to the page's question. */
  async confirm() {
    this.note(`agrees to "${await this.reads("[role=alertdialog] h2")}"`);
    await this.press("#confirm-yes");
    await this.waitForNo("#confirm-yes");
  }

  /** A page that asks before a dialog closes is told to discard its content. */
  closeDialogs() {
    return until("the dialogs close", STEP_TIMEOUT, async () => {
      if (await this.sees("#confirm-yes")) await this.confirm();
      else if (await this.sees("dialog[open]")) await this.page.keyboard.press("Escape");
      return !await this.sees("dialog[open]");
    });
  }

  /** @param {string} id of a side panel of the call */
  async openPanel(id) {
    await this.closeDialogs();
    if (await this.sees(`#${id}`)) return;
    if (!await this.sees(`#${id}-toggle`)) await this.press("#more");
    await this.press(`#${id}-toggle`);
    await this.waitFor(`#${id}`);
  }

  async cookie() {
    return (await this.page.context().cookies(this.origin)).map(({ name, value }) => `${name}=${value}`).join("; ");
  }

  forgetSession() { return this.page.context().clearCookies({ name: "maille-session" }); }

  /** @param {import("./server.mjs").Server} server */
  async loseSignIn(server) {
    this.note("loses the sign-in");
    await server.endSession(await this.cookie());
    await this.forgetSession();
  }

  /** The provider only asks for the address if it does not know the browser. */
  async signIn() {
    this.note("signs in");
    if (!await this.sees("#sign-in") || await this.sees("dialog[open]")) await this.page.reload();
    await this.press("#sign-in");
    await this.waitFor("#log-in, #account");
    if (await this.sees("#log-in")) {
      await this.page.fill("input[name=email]", this.email);
      await this.press("#log-in");
    }
    await this.waitFor("#account");
  }

  /** Goes to the home screen, signed in and without drafts. */
  async startOver() {
    await this.page.goto(`${this.origin}/readyz`);
    await this.page.evaluate(() => sessionStorage.clear());
    await this.page.goto(`${this.origin}/m/`);
    await this.waitFor("#sign-in, #account");
    if (await this.sees("#sign-in")) await this.signIn();
  }

  /**
   * Opens a meeting in a new document, and joins it without a camera.
   * @param {string} path
   * @param {{microphone?: boolean}} [devices]
   */
  async join(path, { microphone = false } = {}) {
    const { page } = this;
    await (page.url() === this.origin + path ? page.reload() : page.goto(this.origin + path));
    await this.waitFor("#go");
    if (await this.sees("#name:read-write")) await page.fill("#name", this.name);
    for (const [selector, on] of [["#with-camera", false], ["#with-microphone", microphone]]) {
      if (await page.isChecked(selector) !== on) await page.press(selector, "Space");
    }
    await this.press("#go");
    await this.waitFor("#leave");
  }

  /**
   * Cuts the user's network for a moment.
   * @param {() => Promise<unknown>} action starts the outage
   * @param {() => Promise<unknown>} look ends it
   */
  async outage(action, look) {
    await this.#cut(true);
    try {
      await action();
      await sleep(OUTAGE_DURATION);
      await look();
    } finally {
      await this.#cut(false);
    }
  }

  async #cut(cut) {
    this.note(cut ? "loses the network" : "has the network again");
    for (const way of [[this.name, "paris"], ["paris", this.name]]) await this.deployment.network.cut(...way, cut);
  }
}
