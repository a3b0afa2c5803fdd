// A hybrid meeting. A room's device and a laptop share a table: PulseAudio feeds the laptop's speaker into the room's
// microphone, and a remote participant listens for their own tone. Screenshots are kept.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { KeyboardUser } from "../../lib/accessibility.mjs";
import { startAudioServer } from "../../lib/audioserver.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { say, shows } from "../../lib/meetingservice.mjs";
import { speakingMicrophone, startModels } from "../../lib/models.mjs";
import { strings } from "../../lib/texts.mjs";
import { chooseRegion } from "../../lib/visit.mjs";
import { cast } from "../council/vote.mjs";
import { Rig, deploy, identityOf } from "../encryption/rig.mjs";
import { describeMedia, installTone, measureTone, watchAudio } from "./page/audio.mjs";

const { fr } = strings;
/** In Hz. */
const TONE = 1500;
/** In dB. An echo measures -15 to -25, and digital silence -120. */
const AUDIBLE = -50, SILENT = -90;
const SENTENCE = "Le budget est adopté.";
const FRENCH = { locale: "fr-FR" };
const NOTHING = { microphones: 0, players: 0, audio: 0 };

/** Opens a lobby in which the page's use of audio is watched. */
async function arrive(ctx, browser, name, path, options) {
  const { deployment } = ctx, url = deployment.nodes.lyon.page + path;
  const beforeLoad = (page) => (page.addInitScript ?? page.evaluateOnNewDocument).call(page, watchAudio);
  const view = await open(browser, name, url, deployment.out, { beforeLoad, ...options });
  ctx.guests.push({ view });
  await shows(view.page, "#name");
  await view.page.type("#name", name);
  return view;
}

async function join(page) {
  await page.click("#go");
  await shows(page, "#meeting");
}

/** Waits until describeMedia reports these values. */
const has = (page, expected) => until(`the page has ${JSON.stringify(expected)}`, 4, async () => {
  const seen = await page.evaluate(describeMedia);
  return Object.entries(expected).every(([name, n]) => seen[name] === n) || seen;
});

const hears = (page) => until("the page hears the tone", 4, async () => {
  const level = await page.evaluate(measureTone, TONE);
  return level > AUDIBLE || level;
});

async function assertNeverUsedAudio(page) {
  const seen = await page.evaluate(() => [window.audioSeen.microphones.length, window.audioSeen.playedIn.length]);
  assert(`${seen}` === "0,0", `the page has opened ${seen[0]} microphones, and played ${seen[1]} times`);
}

/** Waits until the remote participant's own tone returns, or does not, and reports its level. */
async function echoes(ctx, situation, expected) {
  let level;
  await until(`${situation}: the echo is ${expected ? "audible" : "absent"}`, 4, async () => {
    level = await ctx.remote.view.page.evaluate(measureTone, TONE);
    return (expected ? level > AUDIBLE : level < SILENT) || level;
  });
  ctx.report.measure(`echo, ${situation}`, level, "dB");
}

async function start(ctx) {
  const env = { ...process.env, ...await startAudioServer(ctx) };
  const pactl = (line) => promisify(execFile)("pactl", line.split(" "), { env });
  await pactl("load-module module-null-sink sink_name=Air norewinds=1 sink_properties=device.description=Air");
  await pactl("load-module module-remap-source master=Air.monitor source_name=AirMic");
  await pactl("set-default-source AirMic");
  await pactl("set-default-sink null");
  const models = await startModels(SENTENCE, { summary: "", decisions: [], actions: [] });
  ctx.undo.push(models.close);
  const deployment = ctx.deployment = await deploy(ctx, {
    chromiumFlags: [await speakingMicrophone(ctx.out)], firefoxEnv: env,
    firefoxPrefs: { "media.navigator.streams.fake": false },
    async settings({ network, region }) {
      const port = await network.serve(region, Number(new URL(models.url).port));
      return { meetings: { enabled: true }, transcribe: { url: `http://${network.sites[region].ipv4}:${port}/v1` } };
    },
  });
  const rig = ctx.rig = await Rig.open(deployment, false);
  const enter = (name, more) =>
    deployment.enter({ name, browser: "chromium", client: "page", region: "paris", ...more });
  ctx.host = await enter("Odile", { link: rig.meeting.host, context: FRENCH });
  ctx.remote = await enter("Rémi", { link: rig.meeting.guest });
  await ctx.remote.do(5, installTone, TONE);
  await ctx.remote.ask(5, "microphone", true);

  // Each needs a process, because Chromium cancels the echo of all that it plays.
  const real = { env, realDevices: true, ignoreDefaultArgs: ["--mute-audio"] };
  deployment.chromiumFlags = [];
  const [room, laptop] = await all(["Salle Jaurès", "Léa"].map(async (name, i) => {
    const browser = await deployment.launch("chromium", `table-${i}`, "home", real);
    const view = await arrive(ctx, browser, name, rig.meeting.guest, FRENCH);
    await view.page.click("#devices-choose");
    return view;
  }));
  Object.assign(ctx, { table: room.page, laptop: laptop.page, findings: new Set() });
  ctx.user = new KeyboardUser(laptop, ctx.findings, deployment.out);
  await room.page.check("#with-unprocessed");
  await laptop.page.selectOption("#speaker-choice", { label: "Air" });
  await chooseRegion(laptop.page, "Lyon");
  await chooseRegion(room.page, "Paris");
  await all([room, laptop].map(({ page }) => join(page)));
  await laptop.page.click("#microphone:not(.off)");
}

async function muteSpeaker(ctx) {
  const { user, laptop } = ctx;
  await echoes(ctx, "an ordinary page with a muted microphone", true);
  await user.press("#microphone-options");
  await user.press("#speaker-mute", "Space");
  await echoes(ctx, "a muted speaker", false);
  await user.check("speaker-muted", "#speaker-muted");
  await laptop.reload();
  await join(laptop);
  await shows(laptop, "#notice", fr.speakerMuted);
  await user.press("#speaker-muted");
  await user.press("#speaker-unmute");
  await hears(laptop);
}

async function becomeCompanion(ctx) {
  const { user, laptop, host } = ctx;
  await user.press("#microphone");
  await has(laptop, { microphones: 1 });
  await host.ask(5, "camera", true);
  await has(laptop, { video: 1 });
  await user.press("#companion-toggle");
  await has(laptop, { ...NOTHING, video: 0 });
  await echoes(ctx, "a companion", false);
  await laptop.keyboard.press("Control+d");
  await shows(laptop, "#notice", fr.companionMicrophone);
  await has(laptop, NOTHING);

  await user.press("#companion");
  await laptop.selectOption("#room-device-status", { label: await ctx.table.evaluate(() =>
    globalThis.maille.call.state.room.self.name) });
  await user.check("companion", "#companion-stop");
  await user.escapeTo("#companion");
  await user.press("#people-toggle");
  await user.check("companion-list", "#people-list .sits-with", "Dans la salle avec Salle Jaurès");
  await user.press("#people-close");
  await user.press("#more");
  await user.check("companion-more", "#companion-toggle");
  await user.escapeTo("#more");
  await host.view.page.click("#people-toggle");
  await shows(host.view.page, "#people-list .sits-with", "Son de la salle pour 1");
  assert(!(await host.view.page.textContent("#grid")).includes("Léa"), "an idle companion has a tile");
}

async function takePart({ user, laptop, host, remote, rig }) {
  const { page } = host.view;
  await user.press("#hand");
  await shows(page, "#grid li:has(.hand:not([hidden]))", "Léa");
  await user.press("#hand");
  await say(laptop, "Bonjour");
  await shows(page, "#chat-count", "1");

  await remote.ask(5, "camera", true);
  await rig.post("interpreter", { identity: await identityOf(remote), on: true });
  await has(laptop, { ...NOTHING, video: 1 });
  await shows(laptop, "#grid li:not(.blank)", "Rémi");
  await remote.ask(5, "camera", false);
  await rig.post("interpreter", { identity: await identityOf(remote), on: false });
  await host.ask(5, "camera", false);

  await user.press("#subtitles-toggle");
  await host.ask(5, "microphone", true);
  await shows(laptop, "main", SENTENCE);
  await host.ask(5, "microphone", false);
  await user.press("#subtitles-toggle");

  for (const control of ["#more", "#polls-toggle", "#poll-new"]) await page.click(control);
  await page.fill("#poll-question", "Adopter le budget ?");
  await page.fill("#poll-choices", "Oui\nNon");
  for (const control of ["#poll-save", "#polls .part .open"]) await page.click(control);
  await cast(laptop, 0);
  await shows(page, "#poll-turnout", "1");
  await page.click("#poll-close");
  await has(laptop, NOTHING);
}

/** Waits until the host's roster has this attribute for the laptop. */
const isMarked = ({ host }, marked) => until(`the laptop is marked: ${marked}`, 5, () =>
  host.do(5, ({ session: { roster } }, marked) => {
    const laptop = roster.others().find(({ shortName }) => shortName === "Léa");
    return (marked ? roster.participants.has(laptop?.companion) : laptop?.companion === "") || laptop?.attributes;
  }, marked));

async function reload(ctx) {
  const { user, laptop } = ctx;
  await laptop.reload();
  await user.check("companion-lobby", "#with-companion:checked");
  await chooseRegion(laptop, "Lyon");
  await join(laptop);
  await has(laptop, NOTHING);
  await isMarked(ctx, true);
  await assertNeverUsedAudio(laptop);
}

async function visitGroup(ctx) {
  const { user, laptop, host: { view: { page } }, remote, rig } = ctx;
  const own = await laptop.evaluate(() => globalThis.maille.call.state.room.self.identity);
  const members = [own, await identityOf(remote)].map((identity) => identity.split("-").slice(0, 2).join("-"));
  await rig.post("groups/open", { groups: [{ name: "Finances", members }] });
  await user.check("group-question", "#groups-companion", "Finances");
  for (const control of ["#more", "#groups-toggle"]) await page.click(control);
  await shows(page, "#groups", fr.stays_companion);
  await shows(page, "#groups .let-stay");
  await shows(laptop, "#groups-companion", fr.groupsSidelined);
  await user.press("#groups-accept");
  await shows(laptop, "#groups-place", "Finances");
  await hears(laptop);
  await user.press("#microphone");
  await has(laptop, { microphones: 1 });
  await rig.post("groups/close", {});
  await shows(laptop, "#companion");
  await isMarked(ctx, true);
  await has(laptop, NOTHING);
  await echoes(ctx, "a companion after a group", false);

  await rig.post("groups/open", { groups: [{ name: "Voirie", members }] });
  await user.press("#groups-accept-silently");
  await user.check("group-silent", "#groups-audio");
  await has(laptop, NOTHING);
  await user.press("#groups-audio");
  await hears(laptop);
  await rig.post("groups/close", {});
  await shows(laptop, "#companion");
  await has(laptop, NOTHING);
  const rooms = await laptop.evaluate(() => window.audioSeen.playedIn);
  assert(rooms.every((room) => room.includes("-group-")), `the page has played in ${rooms}`);
}

/** An interpreter's is the only camera that a companion's page asks for. */
async function stayBehind({ laptop, host: { view: { page } }, remote, rig }) {
  const interprets = async (on) => {
    await remote.ask(5, "camera", on);
    await rig.post("interpreter", { identity: await identityOf(remote), on });
  };
  const own = await laptop.evaluate(() => globalThis.maille.call.state.room.self.identity);
  await interprets(true);
  await has(laptop, { video: 1 });
  await rig.post("groups/open", { groups: [{ name: "Sports", members: [own.split("-").slice(0, 2).join("-")] }] });
  await shows(laptop, "#groups-companion", fr.groupsSidelined);
  await has(laptop, { ...NOTHING, video: 0 });
  if (!await page.isVisible("#groups")) for (const control of ["#more", "#groups-toggle"]) await page.click(control);
  await page.click("#groups .let-stay");
  await has(laptop, { video: 1 });
  await rig.post("groups/close", {});
  await interprets(false);
}

async function failOver(ctx) {
  const { laptop, deployment } = ctx, regionOf = () => globalThis.maille.call.state.room.self.region;
  await laptop.evaluate(() => Object.assign(window.audioSeen, { microphones: [], playedIn: [] }));
  const region = await laptop.evaluate(regionOf);
  assert(region !== "paris", "the laptop shares its node with the others");
  await deployment.crash(region);
  await until("the laptop is on another node", 10, () => laptop.evaluate((lost) => {
    const { self, recovering } = globalThis.maille.call.state.room;
    return !recovering && self.region !== lost;
  }, region));
  await isMarked(ctx, true);
  await has(laptop, NOTHING);
  await assertNeverUsedAudio(laptop);
}

async function takeAudioBack(ctx) {
  const { user, laptop } = ctx;
  for (const control of ["#companion", "#companion-stop"]) await user.press(control);
  await laptop.waitForSelector("#status", { state: "hidden" });
  await echoes(ctx, "an ordinary page again", true);
  await has(laptop, { microphones: 0 });
  await shows(laptop, "#microphone.off");
  await isMarked(ctx, false);

  // A small meeting only gets shared streams if the page takes it for a crowd.
  await laptop.evaluate(() => {
    const { session } = globalThis.maille.call;
    session.subscriptions.connected({ sharedAudio: true, fullRoster: true });
    session.send(...session.subscriptions.hear(session.roster.remoteTracks()));
  });
  await user.press("#companion-toggle");
  await has(laptop, NOTHING);
  // The page has never subscribed to this microphone, which therefore arrives on a shared stream.
  await ctx.remote.view.page.click("#leave");
  const newcomer = await ctx.deployment.enter({
    name: "Noé", browser: "chromium", client: "page", region: "paris", link: ctx.rig.meeting.guest,
  });
  await newcomer.do(5, installTone, TONE);
  await newcomer.ask(5, "microphone", true);
  await has(laptop, NOTHING);
  await user.press("#companion-toggle");
  await hears(laptop);
  await all([laptop, newcomer.view.page].map((page) => page.click("#leave")));
  assert(ctx.findings.size === 0, [...ctx.findings].join("\n"));
}

async function switchProcessing(page) {
  const processes = (on) => until(`audio processing is ${on ? "on" : "off"}`, 5, () => page.evaluate((on) => {
    const settings = globalThis.maille.controller.device("microphone")?.getSettings() ?? {};
    const sent = globalThis.maille.call.session.publisher.pc.getSenders()
      .some(({ track }) => track === globalThis.maille.controller.track("microphone"));
    return (sent && ["echoCancellation", "noiseSuppression", "autoGainControl"].every((name) => settings[name] === on))
      || settings;
  }, on));
  await page.click("#microphone-options");
  const wasOn = await page.$eval("#unprocessed", ({ checked }) => !checked);
  await processes(wasOn);
  for (const on of [!wasOn, wasOn]) {
    await page.click("#unprocessed");
    await processes(on);
  }
}

async function useSoundSystem(ctx) {
  await switchProcessing(ctx.table);
  const browser = await ctx.deployment.launch("firefox", "firefox");
  const { page } = await arrive(ctx, browser, "Firefox", ctx.rig.meeting.guest);
  await join(page);
  await switchProcessing(page);
  await browser.close();
}

async function encrypt(ctx) {
  const rig = await Rig.open(ctx.deployment, true), speaker = await rig.enter("Ada");
  await speaker.do(5, installTone, TONE);
  await speaker.ask(5, "microphone", true);
  const { page } = await arrive(ctx, await ctx.deployment.chromium(), "Eve", rig.meeting.guest);
  await page.check("#with-companion");
  await join(page);
  await say(page, "sealed");
  await shows(speaker.view.page, "#chat-count", "1");
  await speaker.view.page.click("#people-toggle");
  await shows(speaker.view.page, "#people-list .sits-with", strings.en.markCompanion);
  await has(page, NOTHING);
  await page.click("#screen");
  await shows(speaker.view.page, "#grid li.screen:not(.blank)");
  for (const control of ["#screen", "#companion", "#companion-stop"]) await page.click(control);
  await hears(page);
  await all([page, speaker.view.page].map((each) => each.click("#leave")));
}

async function openSecondTab({ host: { view: { page } } }) {
  const second = await page.context().newPage();
  await second.goto(page.url());
  await second.check("#with-companion");
  await join(second);
  await shows(second, "#companion");
  assert(!await page.textContent("#banner"), "a companion has taken the audio from another tab");
  for (const control of ["#companion", "#companion-stop"]) await second.click(control);
  await shows(page, "#banner", fr.audioElsewhere);
  for (const control of ["#more", "#companion-toggle"]) await second.click(control);
  await until("the audio returns to the first tab", 5, async () => !await page.textContent("#banner"));
  await second.close();
}

async function usePlainPage({ deployment }) {
  const enter = (name) => deployment.enter({ name, browser: "chromium", client: "page", region: "paris" });
  const { view: { page } } = await enter("Plain"), witness = await enter("Zoe");
  for (const control of ["#more", "#companion-toggle", "#people-toggle"]) await page.click(control);
  await page.selectOption("#room-device", { label: "Zoe" });
  await witness.view.page.click("#people-toggle");
  await shows(witness.view.page, "#people-list .sits-with", "In the room with Zoe");
  await page.addInitScript(watchAudio);
  await page.reload();
  await shows(page, "#with-companion:checked");
  await chooseRegion(page, "Paris");
  await join(page);
  await shows(page, "#grid li.own", strings.en.markCompanion);
  await shows(witness.view.page, "#people-list .sits-with", "In the room with Zoe");
  await assertNeverUsedAudio(page);
  await all([page, witness.view.page].map((each) => each.click("#leave")));
}

export default {
  name: "page-companion",
  allow: { reconnects: ["Léa", "Rémi"] },
  cases: [
    { name: "a room's device and a laptop share a table", vital: true, run: start },
    { name: "an ordinary page echoes, unless its speaker is muted", run: muteSpeaker },
    { name: "a companion does not echo, and the list shows with whom they sit", vital: true, run: becomeCompanion },
    { name: "a companion has the hand, the chat, an interpreter, subtitles and a vote", run: takePart },
    { name: "a reload opens no microphone", run: reload },
    { name: "a group asks first, and the main room stays silent", run: visitGroup },
    { name: "a companion who stays behind sees nothing until a host allows it", run: stayBehind },
    { name: "audio processing turns off during a call, in Chromium and Firefox", run: useSoundSystem },
    { name: "an encrypted meeting has companions", run: encrypt },
    { name: "a companion leaves the audio to another tab", run: openSecondTab },
    { name: "the plain page sets the attribute itself, also after a reload", run: usePlainPage },
    { name: "a companion stays one when their node dies", run: failOver },
    { name: "the audio returns with a muted microphone, also on shared streams", run: takeAudioBack },
  ].map((step) => ({ seconds: 40, ...step })),
};
