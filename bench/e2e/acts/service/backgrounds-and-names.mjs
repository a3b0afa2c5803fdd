// Camera backgrounds as another participant receives them, names that change during a call, and the invitation by
// e-mail. Each new screen is checked with axe-core, and saved in French in the sizes of a desktop and a phone.
import { deepStrictEqual as equal } from "node:assert";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { startAudioServer } from "../../lib/audioserver.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, Skip, until } from "../../lib/check.mjs";
import { openOffice, shows } from "../../lib/meetingservice.mjs";
import { arrive, fillIn, join, press } from "../../lib/pageactions.mjs";
import { need } from "../../lib/program.mjs";
import { countFrames, stageDevices } from "../../page/effects.mjs";
import { callIn } from "../council/chamber.mjs";
import { CORNERS, writeImages } from "./background-images.mjs";
import { cornerColours, countOutgoing, storedSize } from "./page/backgrounds.mjs";

const FRENCH = { ...DESKTOP, locale: "fr-FR", acceptDownloads: true };
/** Of 255, in each channel. Encoders and colour conversions shift a colour by less. */
const COLOUR_TOLERANCE = 40;
/** The corners of the scene "night". */
const NIGHT = [[22, 36, 64], [58, 62, 116], [42, 102, 132], [62, 88, 126]];

const linkTo = ({ deployment }, link) => deployment.nodes.paris.page + link;

async function visitInFrench(ctx, name, link) {
  const { deployment } = ctx.office;
  const view = await open(await deployment.chromium(), name, linkTo(ctx.office, link), deployment.out, FRENCH);
  ctx.guests.push({ view });
  return new KeyboardUser(view, ctx.findings, deployment.out);
}

const noFindings = ({ findings }) => assert(findings.size === 0, [...findings].join("\n"));

async function startWithBackgrounds(ctx) {
  need("ffmpeg");
  ctx.files = await writeImages(ctx.out);
  const settings = () => ({ meetings: { enabled: true, brand: { backgrounds: [ctx.files.hall] } } });
  ctx.office = await openOffice(ctx, { settings, firefoxEnv: await startAudioServer(ctx) });
  ctx.findings = new Set();
  const { page } = await visitInFrench(ctx, "first", ctx.office.meeting.guest);
  await shows(page, "#go");
  const offered = await page.isVisible("#backgrounds");
  await page.close();
  if (!offered) throw new Skip("this build lacks the libraries; run make effects");
}

const receives = (viewer, what, expected) => until(`the viewer receives ${what}`, 10, async () => {
  const colours = await viewer.evaluate(cornerColours);
  return colours.flat().every((value, i) => Math.abs(value - expected.flat()[i]) <= COLOUR_TOLERANCE) || colours;
});

/** Waits for frames of a blurred room, whose colour keeps changing, unlike that of an image. */
async function receivesBlur(viewer) {
  const changed = () => viewer.evaluate(() => window.frameCounts.changed), before = await changed();
  await until("the viewer receives a blurred room", 10, async () => await changed() > before + 8);
}

const upload = async (user, file) => (await user.$("#background-file")).uploadFile(file);

/** Joins with the camera on, after an optional choice in the lobby. */
async function enterOnCamera(user, ...choice) {
  await user.evaluate(stageDevices);
  await press(user, ...choice, "#with-camera");
  await join(user);
}

/** Runs a scenario with a user who has chosen a scene in the lobby, and a viewer in Chromium. */
const withViewer = (browser, flags, scenario) => async (ctx) => {
  const { deployment } = ctx.office, name = `${browser}${flags.join("")}`;
  const url = linkTo(ctx.office, (await deployment.createMeeting("link", ...flags)).guest);
  const tested = await deployment.launch(browser, name, "home", { tabs: true });
  const viewer = await join(await arrive(ctx, await deployment.chromium(), "viewer", url));
  const user = await arrive(ctx, tested, "user", url);
  await enterOnCamera(user, "#backgrounds-open", "#with-background-night");
  await receives(viewer, "the scene", NIGHT);
  await scenario({ ...ctx, user, viewer, name });
  await press(user, "#leave");
  await Promise.all([user.close(), viewer.close()]);
};

async function changeBackgrounds({ user, viewer, files, out, name }) {
  await viewer.evaluate(countFrames);
  await user.evaluate(countOutgoing);
  await press(user, "#camera-options", "#background-office");
  await until("the scene changes", 10, async () => (await viewer.evaluate(cornerColours))[0][0] > 150);
  await viewer.screenshot({ path: path.join(out, `${name}-office.png`) });
  await press(user, "#camera-menu [value^='/m/backgrounds/0']");
  await receives(viewer, "the organisation's image", CORNERS.flipped);
  await upload(user, files.photo);
  await receives(viewer, "the photo, upright and not mirrored", CORNERS.landscape);
  await until("the photo is stored", 5, async () => await user.evaluate(storedSize) > 0);
  const stored = await user.evaluate(storedSize), { opened, bytes } = await user.evaluate(() => window.outgoing);
  console.log(`     the page has stored ${stored} bytes, and sent ${bytes} besides media`);
  assert(bytes > 0 && bytes < stored / 10, "the page may have sent the photo");
  equal({ opened, sharp: await viewer.evaluate(() => window.frameCounts.sharp) }, { opened: 0, sharp: 0 });
}

async function useOwnImage(ctx) {
  const { user, viewer, files } = ctx;
  await changeBackgrounds(ctx);
  for (const [file, cause] of [[files.svg, "SVG"], [files.broken, "damaged"], [files.heic, "HEIC"]]) {
    await upload(user, file);
    await shows(user, "#background-problem", cause);
  }
  await user.evaluate(() => { Object.assign(window.stagedCamera, { width: 360, height: 640 }); });
  await receives(viewer, "the centre of the photo", CORNERS.portrait);

  await user.reload();
  await shows(viewer, "#grid li.own:only-child");
  await enterOnCamera(await fillIn(user, "user"));
  await receives(viewer, "the photo after a reload", CORNERS.landscape);
  await viewer.evaluate(countFrames);
  await press(user, "#camera-options");
  await upload(user, files.webp);
  await receives(viewer, "the WebP image", CORNERS.flipped);
  await press(user, "#background-remove");
  await receivesBlur(viewer);
  equal(await user.evaluate(storedSize), 0);

  await press(user, "#background-night");
  await receives(viewer, "the scene", NIGHT);
  await user.evaluate(() => {
    const { fetch } = window;
    window.fetch = (url, options) => fetch(url.replace("/backgrounds/0", "/backgrounds/9"), options);
  });
  await press(user, "#camera-menu [value^='/m/backgrounds/0']");
  await shows(user, "#notice", "blurred instead");
  await receivesBlur(viewer);
  equal(await viewer.evaluate(() => window.frameCounts.sharp), 0);
}

async function chooseByKeyboard(ctx) {
  const user = await visitInFrench(ctx, "keyboard", ctx.office.meeting.guest), { page } = user;
  await page.evaluate(() => localStorage.setItem("maille.camera-filter", "on")); // on, without a stored background
  const downloads = [];
  page.on("request", (request) => request.url().includes("/m/backgrounds/") && downloads.push(request.url()));
  await page.reload();
  await user.sees("#backgrounds-open", "Flou");
  await user.type("#name", "Odile");
  equal(downloads, []);
  await user.press("#backgrounds-open");
  await user.press("#with-background-blur", "ArrowRight");
  await user.check("lobby", "#backgrounds-open", "Bureau");
  for (let i = 0; i < 5; i++) await page.keyboard.press("ArrowRight");
  await user.sees("#backgrounds-open", "Hôtel de ville"); // the last option, and not "None"
  await user.press("#go");
  await user.sees("#meeting");
  await user.press("#camera-options");
  const picker = page.waitForEvent("filechooser");
  await user.press("#background-add");
  await (await picker).setFiles(ctx.files.photo);
  await user.check("camera-menu", "#background-own:checked");
  await page.setInputFiles("#background-file", ctx.files.heic);
  await user.check("refused", "#background-problem", "HEIC");
  await user.press("#background-remove");
  await user.sees("#background-add:focus");
  noFindings(ctx);
}

async function enterInFrench(ctx, name, link) {
  const user = await visitInFrench(ctx, name, link);
  await join(await fillIn(user.page, name));
  return user;
}

async function startWithPhones(ctx) {
  const settings = ({ sites }) => ({
    meetings: { enabled: true, dial_in_number: "+33199001234" },
    sip: { port: 5060, media_ports: "20000-23999", trunks: [{ name: "pbx", addresses: [sites.paris.ipv4] }] },
  });
  Object.assign(ctx, { office: await openOffice(ctx, { settings }), findings: new Set() });
  const { page } = await visitInFrench(ctx, "settings", ctx.office.meeting.host);
  await press(page, "#open-settings", "[name=attendance]", "#save");
  await shows(page, ".toast:not(:empty)");
  ctx.host = await enterInFrench(ctx, "Hélène", ctx.office.meeting.host);
  ctx.guest = await enterInFrench(ctx, "Odlie", ctx.office.meeting.guest);
}

/** Chooses an action in a row of the participant list. */
async function chooseAction(user, name, action) {
  const row = `#people-list li:has-text("${name}")`;
  if (!await user.page.isVisible("#people")) await user.press("#people-toggle");
  await user.press(`${row} > button`);
  await user.press(`${row} .actions button:has-text("${action}")`);
}

async function renameSelf({ host, guest }) {
  await chooseAction(guest, "Odlie", "Modifier mon nom");
  await guest.check("rename", "#new-name:focus");
  await guest.page.keyboard.insertText(" ");
  await guest.page.keyboard.press("Enter");
  await guest.sees("dialog[open] [role=alert]", "Indiquez un nom");
  await guest.escapeTo("#people-list li > button");
  await chooseAction(guest, "Odlie", "Modifier mon nom");
  await guest.type("#new-name", "Odile   <u>Roux");
  await guest.page.reload();
  await join(guest.page);
  await guest.sees("#new-name:focus"); // the draft has survived
  await guest.page.keyboard.press("Enter");
  await host.sees("#notice", /Odlie \(.+\) s’appelle maintenant Odile <u>Roux \(/);
  await guest.press("#people-toggle");
  await guest.check("renamed", "#people-list li", "Odile <u>Roux");
  await guest.page.reload();
  await guest.sees("#go");
  equal(await guest.page.inputValue("#name"), "Odile <u>Roux");
  await join(guest.page);
  await host.press("#people-toggle");
  await host.sees("#people-list li", /Odile <u>Roux.*Invité/);
}

async function nameCaller(ctx) {
  need("baresip", "baresip-core");
  const { host, guest } = ctx;
  await callIn(ctx, { ...ctx.office, third: "paris" });
  await chooseAction(host, "Téléphone", "Nommer cet appelant");
  await host.check("name-caller", "#new-name:focus");
  await host.page.keyboard.insertText("Paul Blanc");
  await host.page.keyboard.press("Enter");
  await guest.sees("#notice", "s’appelle maintenant Paul Blanc");
  await host.sees("#people-list li", /Paul Blanc.*Téléphone/);
}

async function listFormerNames(ctx) {
  const { page } = await visitInFrench(ctx, "list", ctx.office.meeting.host);
  await press(page, "[href$='#recordings']");
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "#attendance-file")]);
  const list = await readFile(await file.path(), "utf8");
  console.log(list.trim().replace(/^/gm, "     "));
  assert(/"Noms précédents"\r\n/.test(list) && /^"Odile <u>Roux";.*;"Odlie"\r$/m.test(list), list);
  equal(list.match(/Odile/g).length, 1);
}

async function inviteByMail({ host, office }) {
  const { page } = host;
  await page.evaluate(() => {
    for (const type of ["pagehide", "beforeunload"]) addEventListener(type, () => { window.unloaded = type; });
    navigator.clipboard.writeText = async (text) => { window.copied = text; };
  });
  await host.press("#invite");
  await host.check("invitation", "#mail-invitation");
  await host.press("#copy-invitation");
  const { protocol, searchParams } = new URL(await page.getAttribute("#mail-invitation", "href"));
  const copied = await page.evaluate(() => window.copied);
  equal([protocol, ...searchParams.values()], ["mailto:", "Invitation\u00a0: Budget", copied.replaceAll("\n", "\r\n")]);
  assert(copied.includes(office.guestURL), copied);
  const [draft] = await Promise.all([page.context().waitForEvent("page"), host.press("#mail-invitation")]);
  await draft.close();
  equal(await page.evaluate(() => [window.unloaded, globalThis.maille.call.state.devices.connection.phase]),
    [undefined, "connected"]);
}

async function refuseEncrypted(ctx) {
  const meeting = await ctx.office.deployment.createMeeting("link", "--encrypted");
  const guest = await enterInFrench(ctx, "Ada", meeting.guest);
  await chooseAction(guest, "Ada", "Modifier mon nom");
  await guest.check("rename-encrypted", "dialog[open]", "Quittez la réunion");
}

export default [{
  name: "service-backgrounds", allow: { reconnects: ["user"] },
  cases: [
    { name: "a node offers the organisation's image", seconds: 60, vital: true, run: startWithBackgrounds },
    ...["chromium", "firefox"].flatMap((browser) => [{
      name: `${browser} sends each background, keeps the user's file, and never shows the room`, seconds: 150,
      run: withViewer(browser, [], useOwnImage),
    }, {
      name: `${browser} sends backgrounds in an encrypted meeting`, seconds: 90,
      run: withViewer(browser, ["--encrypted"], changeBackgrounds),
    }]),
    { name: "the chooser works by keyboard, and passes axe-core", seconds: 120, run: chooseByKeyboard },
  ],
}, {
  name: "service-names", allow: { reconnects: ["Odlie"] },
  cases: [
    { name: "a meeting with an attendance list starts", seconds: 60, vital: true, run: startWithPhones },
    { name: "a guest corrects their name, which is announced and survives a reload", seconds: 90, run: renameSelf },
    { name: "a host names a caller", seconds: 90, run: nameCaller },
    { name: "the attendance list has the former name", seconds: 30, run: listFormerNames },
    { name: "the e-mail has the invitation, and the call continues", seconds: 60, run: inviteByMail },
    { name: "an encrypted meeting says why a name cannot change", seconds: 60, run: refuseEncrypted },
    { name: "the screens pass axe-core", seconds: 5, run: noFindings },
  ],
}];
