// With the real speech engine, French speech from Chromium becomes subtitles, a corrected transcript and
// a document that LibreOffice opens. The recordings are Asterisk's prompts, by June Wallack (CC BY-SA 3.0).
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { launch } from "../../lib/browser.mjs";
import { assert, Skip, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { downloadedText } from "../../lib/libreoffice.mjs";
import { openOffice } from "../../lib/meetingservice.mjs";
import { need, start } from "../../lib/program.mjs";

const SOUND = "/usr/share/asterisk/sounds/fr/conf-waitforleader.g722", WORDS = "La conférence débutera";
const CORRECTION = "Le budget <b>2027</b> est voté.";
const run = promisify(execFile);

/** Returns the engine's directory, and a file for Chromium's microphone. */
async function prepare(ctx) {
  need("ffmpeg");
  const engine = process.env.SPEECH_ENGINE;
  if (!engine) throw new Skip("needs SPEECH_ENGINE, a directory of maille speech install");
  if (!existsSync(SOUND)) throw new Skip("needs the package asterisk-core-sounds-fr-g722");
  const speech = path.join(ctx.out, `${ctx.room}.wav`);
  await run("ffmpeg", ["-i", SOUND, "-af", "apad=pad_dur=2", speech]);
  return { engine, speech };
}

async function subtitles(ctx) {
  need("soffice", "libreoffice-writer");
  const { engine, speech } = await prepare(ctx), dir = ctx.dir = path.join(ctx.out, ctx.room);
  await mkdir(dir);
  const settings = [`MAILLE_TRANSCRIBE_ENGINE_DIR=${engine}`, `MAILLE_RECORD_DIR=${dir}`];
  const dev = start(ctx, "dev", "env", [...settings, ctx.binary, "dev", "--regions", "paris"]);
  await until("maille dev is ready", 20, () => dev.printed.includes("Ctrl-C") || dev.printed);
  const { stdout: findings } = await run("env", [...settings, ctx.binary, "doctor"]);
  assert(/speech engine took .* can follow/.test(findings), findings);
  ctx.report.figure("doctor", findings.match(/the speech engine.*/)[0]);

  const { stdout } = await run(ctx.binary, ["meeting", "create", "Comité de pilotage", "--access", "link"]);
  const browser = await launch({ more: [`--use-file-for-fake-audio-capture=${speech}`] });
  ctx.undo.push(() => browser.close());
  const context = await browser.newContext({ locale: "fr-FR", timezoneId: "Europe/Paris",
    permissions: ["microphone", "camera"] });
  const page = ctx.page = await context.newPage();
  await page.goto(stdout.match(/http\S+#host=\S+/)[0]);
  await page.fill("#name", "Odile");
  await page.uncheck("#with-camera");
  for (const control of ["#go", "#host-toggle", "#transcript-on", "#host-toggle"]) await page.click(control);
  await page.click("#subtitles-toggle");
  await page.waitForSelector(`#subtitles-lines:has-text("${WORDS}")`);
  await page.screenshot({ path: path.join(dir, "subtitles.png") });
}

/** Waits until the checkbox and the participant list, which shows the node's attribute, both have a state. */
async function expectMark(page, marked) {
  await page.waitForSelector(`#room-microphone${marked ? ":checked" : ":not(:checked)"}`, { state: "attached" });
  if (!await page.isVisible("#people")) await page.click("#people-toggle");
  await until(`the microphone is ${marked ? "" : "not "}marked`, 10, async () =>
    (await page.textContent("#people-list .mark")).includes("Micro partagé") === marked);
  assert(await page.isChecked("#room-microphone") === marked, "the checkbox differs from the participant list");
}

async function rejoin(page) {
  await page.reload();
  await page.click("#go");
  await page.waitForSelector("#room-microphone-field:not([hidden])", { state: "attached" });
}

async function abilities({ page, dir }) {
  const { speech } = await page.evaluate(async () => (await fetch("/m/api/session")).json());
  assert(speech.room_microphones && speech.languages?.includes("fr"), `the engine can do ${JSON.stringify(speech)}`);
  for (const menu of ["#own-language", "#spoken-language"]) {
    const codes = await page.$$eval(`${menu} option`, (options) => options.map(({ value }) => value));
    const complete = codes.toSorted().join() === ["", ...speech.languages].sort().join();
    assert(complete && codes[1] === "fr", `${menu} offers ${codes}`);
  }
  for (const control of ["#more", "#transcript-toggle"]) await page.click(control);
  await page.check("#room-microphone");
  await page.screenshot({ path: path.join(dir, "room-microphone.png") });
  await expectMark(page, true);

  await page.evaluate(() => localStorage.setItem("maille.spoken-language", "zh"));
  await rejoin(page);
  assert(await page.$eval("#own-language", (menu) => menu.selectedIndex) === 0, "Chinese has not become automatic");
  await expectMark(page, true);

  // The host's order goes through the meeting service, and overrides the choice that the browser remembers.
  await page.click("#people-list button[aria-expanded]");
  await page.screenshot({ path: path.join(dir, "participant-menu.png") });
  await page.click("#people-list .actions button:has-text('micro individuel')");
  await expectMark(page, false);
  await rejoin(page);
  await expectMark(page, false);
}

async function exported({ page, dir }) {
  for (const control of ["#host-toggle", "#end", "#confirm-yes", "#open-recordings",
    ".edit"]) await page.click(control);
  await page.fill("#speaker-0", "Odile Martin");
  await page.fill(".passage textarea >> nth=0", CORRECTION);
  for (const control of ["#save-changes", "[data-status=edited] .approve"]) await page.click(control);
  const text = await downloadedText(page, "[data-status=approved] .download", path.join(dir, "transcript.odt"));
  for (const part of ["Transcription – Comité de pilotage", "(CE", "Odile Martin", CORRECTION, "approuvée"]) {
    assert(text.includes(part), `the document lacks "${part}": ${text}`);
  }
}

async function killSpeakersNode(ctx) {
  const { engine, speech } = await prepare(ctx), dir = path.join(ctx.out, ctx.room, "files");
  const { deployment, meeting, enter } = await openOffice(ctx, {
    regions: ["paris", "lyon", "brest"], chromiumFlags: [`--use-file-for-fake-audio-capture=${speech}`],
    settings: () => ({ meetings: { enabled: true }, transcribe: { engine_dir: engine }, record: { dir } }),
  });
  const host = await enter("Odile", { region: "lyon", link: meeting.host, context: { locale: "fr-FR" } });
  const { page } = host.view;
  await host.ask(5, "microphone", true);
  for (const control of ["#host-toggle", "#transcript-on", "#subtitles-toggle"]) await page.click(control);
  await host.do(5, (client, words) => {
    client.sentences = new Set();
    globalThis.maille.call.subscribe(({ subtitles }) => subtitles.transcript.flatMap(({ segments }) => segments)
      .filter(({ text }) => text.includes(words)).forEach(({ id }) => client.sentences.add(id)));
  }, WORDS);
  const count = () => host.do(5, (client) => client.sentences.size);
  await until("three sentences are subtitled", 90, async () => await count() >= 3);
  await deployment.crash("lyon");
  const before = await count(), killed = Date.now();
  await until("the subtitles continue", 60, async () => await count() > before);
  ctx.report.figure("subtitles after a failover", `${Date.now() - killed} ms`);
  await until("another sentence is subtitled", 30, async () => await count() > before + 1);
  const subtitled = await count();
  await cli(ctx.binary, "room", "close", meeting.room, "--admin", new URL(deployment.nodes.paris.admin).host);
  await until("the transcript has every sentence but the one that the failure has cut", 120, async () => {
    const file = (await readdir(dir, { recursive: true }).catch(() => [])).find((name) => name.endsWith(".vtt"));
    const text = file ? await readFile(path.join(dir, file), "utf8") : "no file";
    return text.split(WORDS).length - 1 >= subtitled - 1 || text;
  });
}

export const engineFailover = {
  name: "service-engine-failover",
  allow: { reconnects: ["Odile"] },
  cases: [{ name: "subtitles and the transcript survive the speaker's node", seconds: 300, run: killSpeakersNode }],
};

export default [
  { name: "the installed engine subtitles French speech", seconds: 90, vital: true, run: subtitles },
  { name: "the page offers the engine's languages, and marks a room's microphone", seconds: 60, run: abilities },
  { name: "the host corrects the transcript, and LibreOffice opens its export", seconds: 60, run: exported },
];
