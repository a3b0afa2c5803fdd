// Opens a page's downloads in LibreOffice.
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";

/**
 * Clicks a button that downloads a document, and returns the text that LibreOffice finds in it.
 * @param {import("playwright-core").Page} page
 * @param {string} selector
 * @param {string} file where to save it, ending in .odt
 * @returns {Promise<string>}
 */
export async function downloadedText(page, selector, file) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.click(selector)]), dir = path.dirname(file);
  await download.saveAs(file);
  await promisify(execFile)("soffice", [`-env:UserInstallation=file://${dir}/office`, "--headless", "--convert-to",
    "txt:Text (encoded):UTF8", "--outdir", dir, file]);
  return readFile(file.replace(/odt$/, "txt"), "utf8");
}
