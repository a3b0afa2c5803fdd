// A user who has only a keyboard, and the accessibility checks of each screen that they reach.
import { readFile } from "node:fs/promises";
import path from "node:path";
import { Failure } from "./check.mjs";

const axeSource = await readFile(new URL("../node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

/** More than any screen has tab stops. */
const TAB_LIMIT = 60;
/** In ms. The slowest screen waits for a recording to be encoded. */
const SCREEN_TIMEOUT = 60_000;
/** In CSS pixels (WCAG 1.4.10). */
export const REFLOW_VIEWPORT = { width: 320, height: 640 };
export const DESKTOP = { viewport: { width: 1280, height: 800 }, colorScheme: "light" };
const PHONE = { viewport: { width: 390, height: 844 }, colorScheme: "dark" };
const SIDEWAYS = { viewport: { width: 844, height: 390 }, colorScheme: "light" };

/** Runs in the page. Returns the key that leads to the target, if it lacks the focus, and what is wrong with the focus. */
function inspectFocus(target) {
  const focused = document.activeElement;
  const key = focused === target ? "" : focused.compareDocumentPosition(target) & Node.DOCUMENT_POSITION_PRECEDING ? "Shift+Tab" : "Tab";
  // A video's own controls draw their focus inside it.
  if (focused.tabIndex < 0 || focused.matches("video")) return { key };
  const name = focused.cloneNode().outerHTML;
  if (getComputedStyle(focused.closest(".choice") ?? focused).outlineStyle === "none") return { key, fault: `no focus indicator on ${name}` };
  const { x, y, width, height } = focused.getClientRects()[0];
  const visible = [1, height / 2, height - 1].some((dy) => focused.contains(document.elementFromPoint(x + width / 2, y + dy)));
  return { key, fault: !visible && `the focus is obscured on ${name}` };
}

/** Runs in the page. */
async function runAxe() {
  const runOnly = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];
  const { violations } = await window.axe.run({ runOnly, resultTypes: ["violations"], preload: false });
  return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id} at ${node.target}: ${node.failureSummary}`));
}

/** Runs in the page. */
function findOverflow() {
  return [...document.querySelectorAll("html, dialog, [popover], aside, .scroll, footer")]
    .filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => `${e.cloneNode().outerHTML} overflows at ${innerWidth} px`);
}

/** Runs in the page. A label that is wider than its button runs into the next label. */
function findWideLabels() {
  return [...document.querySelectorAll(".tools button > span")]
    .filter((label) => label.scrollWidth > label.parentElement.clientWidth)
    .map((label) => `"${label.textContent}" is wider than its button at ${innerWidth} px`);
}

export class KeyboardUser {
  /**
   * @param {{page: import("playwright-core").Page}} view
   * @param {Set<string>} findings collects the faults, so that one run reports all of them
   * @param {string} [gallery] a directory; if set, each screen is also checked and saved on a desktop, and on a phone in both orientations
   */
  constructor(view, findings, gallery) {
    Object.assign(this, { view, page: view.page, findings, gallery });
    this.page.on("pageerror", (err) => findings.add(`uncaught: ${err.stack}`));
  }

  /** Returns whether a narrow toolbar has moved a control to the More menu. */
  #inMenu(selector) { return this.page.locator(`#more-menu:not(:popover-open) ${selector}`).count().then(Boolean); }

  /**
   * Waits for the first frame at the new size. The toolbar adapts in a media query listener, which only runs then.
   * @param {{width: number, height: number}} viewport
   */
  async #resize(viewport) {
    await this.page.setViewportSize(viewport);
    await this.page.evaluate(() => new Promise(requestAnimationFrame));
  }

  /** Tabs to an element, and checks the focus at each stop. */
  async reach(selector) {
    if (await this.#inMenu(selector)) await this.press("#more");
    const target = await this.page.waitForSelector(`${selector}:not([aria-disabled=true]):visible`);
    for (let i = 0; i < TAB_LIMIT; i++) {
      const { key, fault } = await target.evaluate(inspectFocus);
      if (fault && i > 0) this.findings.add(fault);
      if (!key) return;
      await this.page.keyboard.press(key);
    }
    throw new Failure(`the Tab key does not reach ${selector}`);
  }

  async press(selector, key = "Enter") {
    await this.reach(selector);
    await this.page.keyboard.press(key);
  }

  async type(selector, text) {
    await this.press(selector, "Control+a");
    await this.page.keyboard.insertText(text);
  }

  /** Presses Escape, and expects the focus to return to an element. */
  async escapeTo(selector) {
    await this.page.keyboard.press("Escape");
    await this.page.waitForSelector(`${selector}:focus`);
  }

  /** Waits until a visible element contains a text. */
  async sees(selector, hasText) {
    await this.page.locator(`${selector}:visible`, { hasText }).first().waitFor({ timeout: SCREEN_TIMEOUT });
  }

  /** Waits for a screen as sees does, then checks it. */
  async check(screen, selector, text) {
    const { page } = this;
    const note = (faults) => faults.forEach((fault) => this.findings.add(`${screen}: ${fault}`));
    await this.sees(selector, text);
    const { loaded, lost, injected, language } = await page.evaluate(() => ({
      loaded: "axe" in window, lost: document.activeElement === document.body, injected: Boolean(document.querySelector("u")), language: document.documentElement.lang,
    }));
    if (lost) note(["nothing has the focus"]);
    if (injected) note(["a user's <u> became an element"]);
    if (!loaded) await page.evaluate(`${axeSource}\n;0`);
    if (!this.gallery) note(await page.evaluate(runAxe));
    const original = page.viewportSize();
    for (const [size, { viewport, colorScheme }] of Object.entries(this.gallery ? { desktop: DESKTOP, phone: PHONE, sideways: SIDEWAYS } : {})) {
      await this.#resize(viewport);
      await page.emulateMedia({ colorScheme });
      note(await page.evaluate(runAxe));
      await page.screenshot({ path: path.join(this.gallery, `${language}-${size}-${screen}.png`), fullPage: true });
    }
    await this.#resize(REFLOW_VIEWPORT);
    note(await page.evaluate(findOverflow));
    note(await page.evaluate(findWideLabels));
    await this.#resize(original);
  }
}
