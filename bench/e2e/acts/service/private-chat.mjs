// Private messages and files as their users meet them. Each screen is checked with axe-core, and saved in the sizes of
// a desktop and a phone.
import { readFile } from "node:fs/promises";
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { address, chatText, fetchFile, reads, sendFile } from "../../lib/chat.mjs";
import { assert, until } from "../../lib/check.mjs";
import { say, shows } from "../../lib/meetingservice.mjs";
import { Rig, deploy, identityOf, leave } from "../encryption/rig.mjs";

const context = { ...DESKTOP, locale: "fr-FR" };
const PHOTO = new URL("../../../../docs/meeting.jpg", import.meta.url).pathname;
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

/** Ada's last message with a text. */
const own = (page, text) => page.locator("#messages > .mine", { hasText: text }).last();

async function deleteOwn({ user, host, ben }) {
  const { page } = user;
  for (const [recipient, name] of [["Ben", "privé.txt"], ["Tout le monde", "public.txt"]]) {
    await address(page, recipient);
    await sendFile(page, { name, content: "Une erreur" });
    await reads(ben.view.page, name);
    assert(!await ben.view.page.locator("#messages > div", { hasText: name }).locator(".from button").count(),
      "a guest can delete another's message");
    await own(page, name).hover();
    await own(page, name).locator(".from button").click();
    await user.check("deletion", "dialog[open]", "fichier");
    const removal = page.waitForResponse((response) => response.request().method() === "DELETE" && response.ok());
    await user.press("#confirm-yes");
    await removal;
    await until(`${name} is gone`, 5, async () =>
      !(await Promise.all([page, ben.view.page, host.view.page].map(chatText))).join().includes(name));
  }
}

async function dropFile({ user }) {
  const { page } = user, session = await page.context().newCDPSession(page);
  const drag = (type) => session.send("Input.dispatchDragEvent",
    { type, x: 300, y: 300, data: { items: [], files: [PHOTO], dragOperationsMask: 1 } });
  await user.press("#chat-close");
  for (const type of ["dragEnter", "dragOver"]) await drag(type);
  await user.check("drop", "#drop-target");
  for (const type of ["dragCancel", "dragEnter", "drop"]) await drag(type);
  await page.waitForSelector("#attached:has-text('meeting.jpg')", { timeout: 5000 });
  assert(await page.isVisible("#text") && !await page.isVisible("#drop-target"), "the chat has not opened");
  await user.press("#detach");
}

async function confirmInClosedChat({ rig, host: { view: { page: host } }, user }) {
  await address(user.page, "Tout le monde");
  await rig.post("chat/mode", { mode: "hosts" });
  await user.page.waitForSelector("#chat-closed");
  await address(host, "<u>Ada");
  await say(host, "À vous ensuite");
  await host.waitForSelector("#messages [data-delivery=sent]:has-text('À vous ensuite')");
  await address(host, "Tout le monde");
  await rig.post("chat/mode", { mode: "everyone" });
  await user.page.waitForSelector("#chat-closed", { state: "hidden" });
}

async function repeatLost({ user, ben }) {
  await ben.view.page.evaluate(() => { globalThis.maille.call.session.data.receive = () => {}; });
  await address(user.page, "Ben");
  await say(user.page, "Tu me reçois ?");
  await user.check("unconfirmed", "#messages [data-delivery=unconfirmed]", "Ben");
  await ben.view.page.evaluate(() => delete globalThis.maille.call.session.data.receive);
  await user.sees("#messages [data-delivery=sent]", "Tu me reçois ?");
  await reads(ben.view.page, "Tu me reçois ?");
}

async function save({ user }) {
  const [download] = await Promise.all([user.page.waitForEvent("download"), user.press("#chat-save")]);
  const text = await readFile(await download.path(), "utf8");
  assert(/Ben .*Privé, pour vous\)\r\n {4}Oui, pour\./.test(text) && /Fichier.: meeting\.jpg/.test(text), text);
}

async function reload({ ada, user }) {
  await address(user.page, "Ben");
  await user.page.fill("#text", "Un brouillon");
  await user.page.reload();
  await ada.join("");
  await reads(user.page, "La salle");
  await user.press("#chat-toggle");
  assert(!/votes|midi|Oui/.test(await chatText(user.page)), "a private message is in the history");
  assert(/^Message privé à Ben/.test(await user.page.getAttribute("#text", "placeholder")), "another recipient");
  assert(await user.page.inputValue("#text") === "Un brouillon", "the draft has gone");
  assert(!/public\.txt/.test(await chatText(user.page)), "a deleted message is in the history");
  assert((await fetchFile(user.page, "piège.png")).start === SVG, "a file does not survive a reload");
}

async function loseReader(ctx) {
  await leave(ctx, ctx.ben);
  await ctx.user.check("absent", "#recipient-problem", "Ben");
  const other = await ctx.rig.enter("Ben", { region: "brest", context });
  await ctx.user.check("namesake", "#say .namesake", "Ben");
  await ctx.user.press("#say .namesake");
  await ctx.user.press("#send");
  await reads(other.view.page, "Un brouillon");
  await leave(ctx, other);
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
  await address(user.page, "Tout le monde");
  await user.page.route("**/attachments/*?*", () => {}, { times: 1 });
  await sendFile(user.page, { name: "brouillon.txt", content: "x" }, "Pour le groupe");
  await user.page.fill("#text", "Entre nous");
  await rig.post("groups/close", {});
  await arrive(false);
  await user.page.press("#text", "Enter");
  await user.check("audience", "#say .draft-notice", "autre salle");
  await user.press("#say [data-draft=discard]");
  await user.sees("#messages [data-delivery=failed]", "Pour le groupe");
  assert(!/Entre nous|Pour le groupe/.test(await chatText(host.view.page)), "what was for a group has gone to everyone");
  await user.press("#debrief summary");
  await user.check("kept", "#debrief .file");
}

async function loseNode({ rig, host, user, findings }) {
  await address(host.view.page, "Tout le monde");
  await sendFile(host.view.page, { name: "plan.pdf", content: "0123456789", repeat: 400_000 });
  await reads(user.page, "plan.pdf");
  await rig.deployment.crash("paris");
  assert((await fetchFile(user.page, "plan.pdf", 30)).size === 4e6, "the file is cut");
  assert((await fetchFile(user.page, "notes.txt")).start === "Les notes", "the group's file is lost");
  assert(!findings.size, [...findings].join("\n"));
}

export default {
  name: "service-private-chat", allow: { reconnects: ["Maire", "<u>Ada"] },
  cases: [
    { name: "a host and two guests meet on three nodes", vital: true, run: start },
    { name: "a private message reaches its reader alone, and one to the hosts no guest", run: converse },
    { name: "a host turns private messages off, and the draft stays private", run: turnOff },
    { name: "a photo has a preview, an SVG has none, and a large or cancelled file is not sent", run: shareFiles },
    { name: "a guest deletes her own files, in private and in public", run: deleteOwn },
    { name: "a file that is dropped on the call is attached", run: dropFile },
    { name: "a guest who may not write confirms a private message", run: confirmInClosedChat },
    { name: "a lost private message is repeated until its reader has it", run: repeatLost },
    { name: "the chat is saved as text", run: save },
    { name: "a reload keeps the files, the draft and its recipient, and no private message", run: reload },
    { name: "the composer says that its reader has left, and asks about a namesake", run: loseReader },
    { name: "a private file is sent in a group, whose draft stays out of the main room", run: inGroup },
    { name: "files outlast the node that received them", run: loseNode },
  ].map((step) => ({ seconds: 90, ...step })),
};
