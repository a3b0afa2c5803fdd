// Private messages and files as their users meet them. Each screen is checked with axe-core, and saved in the sizes of
// a desktop and a phone.
import { readFile } from "node:fs/promises";
import { Rig, deploy, identityOf, leave } from "../encryption/rig.mjs";
import { DESKTOP, KeyboardUser } from "../lib/accessibility.mjs";
import { assert, until } from "../lib/check.mjs";
import { say, shows } from "../workday/office.mjs";
import { address, chatText, fetchFile, reads, sendFile } from "./chatting.mjs";

const context = { ...DESKTOP, locale: "fr-FR" };
const PHOTO = new URL("../../../docs/meeting.jpg", import.meta.url).pathname;
const SVG = '<svg xmlns="http://www.w3.org/2000/svg" width="99" height="99" onload="alert(1)"/>';

async function start(ctx) {
  const deployment = await deploy(ctx);
  const rig = await Rig.open(deployment, false), findings = new Set();
  const host = await rig.enter("Maire", { link: rig.meeting.host, context });
  const ada = await rig.enter("<u>Ada", { region: "lyon", context });
  const ben = await rig.enter("Ben", { region: "brest", context });
  const user = new KeyboardUser(ada.view, findings, deployment.out);
  Object.assign(ctx, { rig, findings, user, host, ada, ben });
}

async function converse({ user, host, ada, ben }) {
  await say(ben.view.page, "Bonjour à tous");
  await user.press("#people-toggle");
  await user.press("#people-list li:has-text('Ben') button[aria-expanded]");
  await user.press("#people-list button:has-text('Écrire en privé')");
  await user.type("#text", "Tu votes pour ?");
  await user.page.keyboard.press("Enter");
  await shows(ben.view.page, "#notice", "message privé");
  await ben.view.page.click("#chat-toggle");
  await ben.view.page.click("#messages .reply");
  await say(ben.view.page, "Oui, pour.");
  await user.check("private", "#messages .private", "Oui, pour.");
  await address(ada.view.page, "Les organisateurs");
  await say(ada.view.page, "Je dois partir à midi");
  await user.check("hosts", "#readers", "Maire");
  await reads(host.view.page, "Privé, pour les organisateurs");
  assert(!(await chatText(host.view.page)).includes("pour ?"), "the host reads a private message");
  assert(!(await chatText(ben.view.page)).includes("midi"), "a guest reads a message to the hosts");
}

async function turnOff({ user, host: { view: { page: host } }, ada }) {
  await host.click("#host-toggle");
  await host.click("#private-chat");
  await user.check("off", "#recipient-problem", "désactivé");
  await say(ada.view.page, "encore un secret");
  assert(await user.page.inputValue("#text") === "encore un secret", "the draft has gone");
  await host.click("#private-chat");
  await host.keyboard.press("Escape");
  await until("private messages are on", 5, async () => !await user.page.textContent("#recipient-problem"));
  await user.page.fill("#text", "");
}

async function shareFiles(ctx) {
  const { user, host, ben } = ctx, { page } = user;
  await address(page, "Tout le monde");
  await sendFile(page, { name: "trop.bin", content: "x", repeat: 5_000_001 });
  await shows(page, "#notice", "5");
  await page.setInputFiles("#attach-file", PHOTO);
  await user.type("#text", "La salle");
  await user.check("attached", "#attached canvas");
  await user.press("#send");
  await sendFile(page, { name: "piège.png", content: SVG, type: "image/png" });
  await until("Ben sees the photo", 10, () => ben.view.page.evaluate(() =>
    document.querySelector("#messages canvas")?.getContext("2d").getImageData(50, 50, 1, 1).data[3] > 0));
  await reads(ben.view.page, "piège.png");
  assert(await ben.view.page.locator("#messages canvas").count() === 1, "an SVG has a preview");
  const [download] = await Promise.all([
    ben.view.page.waitForEvent("download"), ben.view.page.click("#messages .file:has(canvas) button"),
  ]);
  const same = (await readFile(await download.path())).equals(await readFile(PHOTO));
  assert(same && download.suggestedFilename() === "meeting.jpg", "the saved file differs");

  const chunks = "**/attachments/*?*", stalled = [];
  await page.route(chunks, (route) => (route.request().url().endsWith("=0") ? route.continue() : stalled.push(route)));
  await sendFile(page, { name: "Budget 2027.ods", content: "x", repeat: 9000 });
  await user.check("files", "#messages progress");
  await user.press("#messages .file:has(progress) button");
  await page.unroute(chunks);
  assert(!(await chatText(page) + await chatText(host.view.page)).includes("Budget"), "a cancelled file is shown");
}

async function save({ user }) {
  const [download] = await Promise.all([user.page.waitForEvent("download"), user.press("#chat-save")]);
  const text = await readFile(await download.path(), "utf8");
  assert(/Ben .*Privé, pour vous\)\r\n {4}Oui, pour\./.test(text) && /Fichier.: meeting\.jpg/.test(text), text);
}

async function reload({ ada, user }) {
  await address(user.page, "Ben");
  await user.page.reload();
  await ada.join("");
  await reads(user.page, "La salle");
  await user.press("#chat-toggle");
  assert(!/votes|midi|Oui/.test(await chatText(user.page)), "a private message is in the history");
  assert(/^Message privé à Ben/.test(await user.page.getAttribute("#text", "placeholder")), "another recipient");
  assert((await fetchFile(user.page, "piège.png")).start === SVG, "a file does not survive a reload");
}

async function loseReader(ctx) {
  await leave(ctx, ctx.ben);
  await ctx.user.check("absent", "#recipient-problem", "Ben");
}

async function inGroup({ rig, host, ada, user }) {
  const members = [await identityOf(host), await identityOf(ada)];
  const arrive = (wanted) => Promise.all([host, ada].map((person) => until(`${person.name} has moved`, 10, () =>
    person.do(5, ({ session, connected }, to) =>
      connected() && session.report().name.includes("-group-") === to, wanted))));
  await rig.post("groups/open", { groups: [{ name: "Atelier", members }] });
  await arrive(true);
  await address(host.view.page, "<u>Ada");
  await sendFile(host.view.page, { name: "notes.txt", content: "Les notes" });
  await reads(user.page, "notes.txt");
  await rig.post("groups/close", {});
  await arrive(false);
  await user.press("#debrief summary");
  await user.check("kept", "#debrief .file");
}

async function loseNode({ rig, host, user, findings }) {
  await address(host.view.page, "Tout le monde");
  await sendFile(host.view.page, { name: "plan.pdf", content: "0123456789", repeat: 400_000 });
  await reads(user.page, "plan.pdf");
  await rig.deployment.served.crash("paris");
  assert((await fetchFile(user.page, "plan.pdf", 30)).size === 4e6, "the file is cut");
  assert((await fetchFile(user.page, "notes.txt")).start === "Les notes", "the group's file is lost");
  assert(!findings.size, [...findings].join("\n"));
}

export default {
  name: "service-chat", allow: { reconnects: ["Maire", "<u>Ada"] },
  cases: [
    { name: "a host and two guests meet on three nodes", vital: true, run: start },
    { name: "a private message reaches its reader alone, and one to the hosts no guest", run: converse },
    { name: "a host turns private messages off, and the draft stays private", run: turnOff },
    { name: "a photo has a preview, an SVG has none, and a large or cancelled file is not sent", run: shareFiles },
    { name: "the chat is saved as text", run: save },
    { name: "a reload keeps the files and the recipient, and no private message", run: reload },
    { name: "the composer says that its reader has left", run: loseReader },
    { name: "a private file is sent in a group", run: inGroup },
    { name: "files outlast the node that received them", run: loseNode },
  ].map((step) => ({ seconds: 90, ...step })),
};
