// What a user does in the chat, for Playwright's and Puppeteer's pages alike.
import { until } from "./check.mjs";
import { say } from "./meetingservice.mjs";

/** @typedef {import("playwright-core").Page | import("puppeteer-core").Page} Page */

/**
 * Opens the chat, and chooses the recipient whose option starts with a text.
 * @param {Page} page
 * @param {string} label
 * @returns {Promise<void>}
 */
export const address = (page, label) => until(`the chat offers "${label}"`, 5, () => page.evaluate((start) => {
  if (document.getElementById("chat").hidden) document.getElementById("chat-toggle").click();
  const menu = document.getElementById("recipient"), option = [...menu.options].find((o) => o.text.startsWith(start));
  if (option) Object.assign(menu, { value: option.value }).dispatchEvent(new Event("change"));
  return Boolean(option);
}, label));

/**
 * Pastes a file into the composer, and sends it with a text.
 * @param {Page} page
 * @param {{name: string, content: string, type?: string, repeat?: number}} file
 * @param {string} [text]
 * @returns {Promise<void>}
 */
export async function sendFile(page, file, text = "") {
  await page.evaluate(({ name, content, type, repeat = 1 }) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([content.repeat(repeat)], name, { type }));
    // Firefox ignores the clipboardData that a script passes to a ClipboardEvent.
    document.getElementById("text").dispatchEvent(Object.assign(new Event("paste"), { clipboardData }));
  }, file);
  await say(page, text);
}

/**
 * Presses Download on a file, and returns what the page then saves. Calls for different names may overlap.
 * @param {Page} page
 * @param {string} name
 * @param {number} [seconds]
 * @returns {Promise<{size: number, start: string}>} start is its first kilobyte
 */
export async function fetchFile(page, name, seconds = 10) {
  await until(`the chat has ${name}`, seconds, () => page.evaluate((wanted) => {
    const row = [...document.querySelectorAll("#chat .file-row")].find((e) => e.textContent.includes(wanted));
    const saved = (globalThis.downloads ??= new Map());
    let content;
    saved.delete(wanted);
    URL.createObjectURL = (blob) => {
      content = blob;
      return "";
    };
    HTMLAnchorElement.prototype.click = function () { saved.set(this.download, content); };
    row?.querySelector("button").click();
    return Boolean(row);
  }, name));
  await until(`${name} is saved`, seconds, () => page.evaluate((wanted) =>
    globalThis.downloads.has(wanted) || document.getElementById("chat").textContent, name));
  return page.evaluate(async (wanted) => {
    const content = globalThis.downloads.get(wanted);
    return { size: content.size, start: await content.slice(0, 1000).text() };
  }, name);
}

/** @type {(page: Page) => Promise<string>} */
export const chatText = (page) => page.evaluate(() => document.getElementById("messages").textContent);

/** @type {(page: Page, text: string, seconds?: number) => Promise<void>} */
export const reads = (page, text, seconds = 5) =>
  until(`the chat has "${text}"`, seconds, async () => (await chatText(page)).includes(text));
