// The council answers a poll, and then votes by secret ballot while its chair's node dies.
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { assert } from "../../lib/check.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { need } from "../../lib/program.mjs";

/** Casts the first blank ballot on a page, in either browser. */
export async function cast(page, choice) {
  await shows(page, "#poll-show");
  await page.click("#poll-show");
  await page.click(`#polls form [value="${choice}"]`);
  await page.click("#polls form .cast");
}

const countsOn = (page) =>
  page.evaluate(() => [...document.querySelectorAll("#polls .current .tally strong")].map((e) => e.textContent).join());

export async function poll({ chamber }) {
  const { chair, member, firefox, keyboard } = chamber, host = keyboard(chair.view), guest = keyboard(member.view);
  await host.press("#polls-toggle");
  await host.press("#poll-new");
  await host.type("#poll-question", "Next meeting?");
  await host.type("#poll-choices", "Monday\n<u>Friday</u>");
  await host.press("#poll-save");
  await host.press("#polls .part:has-text('Next meeting') .open");
  await guest.check("poll-notice", "#poll-notice", "Next meeting");
  for (const { view } of [member, firefox]) await cast(view.page, 1);
  await host.check("poll-running", "#poll-turnout", "2");
  await host.press("#poll-close");
  await guest.sees("#polls .tally");
  assert(await countsOn(guest.page) === "0,2", `the poll gives ${await countsOn(guest.page)}`);
  for (const { view } of [member, firefox]) await view.page.click("#polls-close");
}

export async function vote({ chamber }) {
  const { chair, member, firefox, phone, keyboard, deployment, leader } = chamber;
  const host = keyboard(chair.view), guest = keyboard(member.view);
  await host.press("#polls .part:has-text('Adopt') .open");
  await host.press("#vote-everyone");
  await host.press("#vote-add-proxy");
  await host.page.keyboard.insertText("Absent <u>member</u>");
  await host.page.selectOption(".proxy select", { index: 4 }); // the member, by name
  await host.check("electorate", "#vote-total", "6");
  await host.press("#vote-open");

  await guest.press("#poll-show");
  await guest.check("ballots", "#polls form");
  const placeOfProxy = () => guest.page.locator("#polls form .cast").last().evaluate((e) => e.offsetTop);
  const place = await placeOfProxy();
  await guest.press("#polls form:first-child [value='0']", "Space");
  await guest.press("#polls form:first-child .cast");
  await guest.check("one-ballot-cast", ".own-receipts");
  assert(await placeOfProxy() === place, "the proxy's form has moved");
  await guest.sees("#poll-status", "Absent"); // it names the blank ballot, and confirms nothing below it

  await deployment.crash(leader);
  await cast(firefox.view.page, 1);
  await guest.press("#polls form [value='0']", "Space");
  await guest.press("#polls form .cast");
  await host.page.check("#polls form [value='2']");
  await host.press("#polls form .cast");
  await host.sees(".own-receipts");
  phone.press("1");
  await host.sees("#poll-turnout", /5\D+6/);
  assert(await countsOn(host.page) === "", "the chair sees a result before the closing");
  await host.press("#poll-close");
  await host.check("early-close", "#consequence", /5\D+6/);
  await host.press("#early-close");

  await guest.press("#polls .current .lists summary");
  const receipts = await guest.page.locator(".own-receipts code").allTextContents();
  await guest.check("result", "#polls .receipts", receipts[1]);
  await shows(firefox.view.page, ".verification:not(.alert):not(:empty)");
  await host.sees(".verification:not(.alert)", /\w/);
  assert(!/[A-Z2-7]{12}/.test(await host.page.innerText("#polls")), "the chair's screen shows her receipt");
  await shows(firefox.view.page, "#polls .tally");
  for (const { page } of [host, guest, firefox.view]) {
    assert(await countsOn(page) === "3,1,1", `the vote gives ${await countsOn(page)}`);
  }
  chamber.receipts = receipts;
}

/** Saves the results, and returns the file as LibreOffice converts it to a format. */
export async function convertResults(user, out, extension, format) {
  need("soffice", "libreoffice-writer-nogui");
  const [saved] = await Promise.all([user.page.waitForEvent("download"), user.press(`#polls-${extension}`)]);
  const file = path.join(out, `results.${extension}`);
  await saved.saveAs(file);
  const separated = extension === "csv" ? ["--infilter=CSV:44/59,34,76"] : []; // comma or semicolon, quotes, UTF-8
  const profile = `-env:UserInstallation=file://${path.resolve(out, "office")}`;
  await promisify(execFile)("soffice", [profile, ...separated, "--convert-to", format, "--outdir", out, file]);
  return readFile(path.join(out, `results.${format.split(":")[0]}`), "utf8");
}

export const AS_TEXT = "txt:Text (encoded):UTF8";

export async function download({ chamber }) {
  const user = await chamber.openSettings(chamber.second);
  await user.check("results", ".tally");
  for (const [extension, format] of [["odt", AS_TEXT], ["csv", "html"]]) {
    const text = await convertResults(user, chamber.deployment.out, extension, format);
    for (const wanted of ["=Adopt the", "Absent", ...chamber.receipts]) {
      assert(text.includes(wanted), `LibreOffice does not show "${wanted}" in the ${extension} file`);
    }
  }
  assert(chamber.findings.size === 0, [...chamber.findings].join("\n"));
}
