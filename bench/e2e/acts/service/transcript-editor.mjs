// A host corrects the transcript of a shared microphone, which a simulated speech server has labelled.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { startAudioServer } from "../../lib/audioserver.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { need } from "../../lib/program.mjs";
import { shows } from "../../lib/visit.mjs";

/** What the two people at the shared microphone say in every utterance. */
const TURNS = { A: "Je propose de voter. Qui est pour ?", B: "Moi, sans réserve." };
/** In seconds. A node compares voices in slots of this duration, and an utterance is shorter than three. */
const SLOT_DURATION = 3;
/** In seconds. The first utterance can be shorter, and then too short for a node to learn two voices from it. */
const WHOLE_DURATION = 3.5;
/** In passages: 18 minutes, 3 hours, and about 8 hours. */
const LONG_TRANSCRIPTS = [180, 1800, 5000];

async function startDiarizer() {
  const server = createServer(async (request, response) => {
    const seconds = (await buffer(request)).length / 2 / 16000;
    const turns = seconds < WHOLE_DURATION ? 0 : 2;
    const count = seconds > 3 * SLOT_DURATION ? Math.round(seconds / SLOT_DURATION) : turns;
    const segments = Array.from({ length: count }, (_, i) => {
      const speaker = "AB"[i % 2];
      return { start: i * seconds / count, end: (i + 1) * seconds / count, speaker, text: TURNS[speaker] };
    });
    response.writeHead(200, { "Content-Type": "application/json" });
    response.end(JSON.stringify({ text: segments.map((s) => s.text).join(" "), segments }));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { port: server.address().port, close: () => server.close().closeAllConnections() };
}

/** Returns a file with about 4 s of speech and a pause. */
async function councilRecording(ctx) {
  const prompt = fileURLToPath(new URL("../../../../node/sip/prompts/en/joined.opus", import.meta.url));
  const speech = path.join(ctx.out, "council.wav");
  const filter = "atrim=0.1:1.1,aloop=loop=3:size=48000,apad=pad_dur=1.2";
  await promisify(execFile)("ffmpeg", ["-y", "-i", prompt, "-af", filter, speech]);
  return speech;
}

/** Records and transcribes three utterances, and leaves the page on the meeting's files. */
async function holdCouncil(page) {
  await page.fill("#name", "Salle");
  await page.evaluate(() => fetch(`/m/api/meetings/${location.pathname.split("/")[2]}`,
    { method: "PATCH", headers: { "Content-Type": "application/json" }, body: '{"attendance":true}' }));
  await page.uncheck("#with-camera");
  for (const control of ["#go", "#host-toggle", "#record"]) await page.click(control);
  await page.selectOption("#spoken-language", "fr");
  for (const control of ["#transcript-on", "#host-toggle"]) await page.click(control);
  for (const control of ["#more", "#transcript-toggle"]) await page.click(control);
  await until("three utterances are transcribed", 40, async () =>
    (await page.textContent("#transcript-log")).split(TURNS.B).length > 3);
  assert(!await page.isVisible("#room-microphone"), "marking is offered, although only the installed engine uses it");
  for (const control of ["#host-toggle", "#end", "#confirm-yes", "#open-recordings"]) await page.click(control);
  for (const kind of ["recording", "transcript"]) {
    await page.waitForSelector(`[data-kind=${kind}][data-state=ready]`, { timeout: 60_000 });
  }
}

/** Runs in the page. Returns the newest transcript's file in a format. */
async function storedTranscript(format) {
  const { items } = await (await fetch(`/m/api/meetings/${location.pathname.split("/")[2]}/files`)).json();
  const transcripts = items.filter(({ kind }) => kind === "transcript");
  const { formats } = transcripts.find(({ edition }) => edition) ?? transcripts[0];
  return (await fetch(formats.find((file) => file.format === format).url)).text();
}

/** Uses only what Playwright and Puppeteer have in common. */
function editorOf(page) {
  const row = (n) => `.passage:nth-child(${n + 1})`;
  return {
    async keys(...keys) {
      for (const key of keys) await page.keyboard.press(key);
    },
    async press(selector) {
      await page.focus(selector);
      await page.keyboard.press("Enter");
    },
    async name(voice, name) {
      await page.focus(`#speaker-${voice}`);
      await page.$eval(`#speaker-${voice}`, (input) => input.select());
      await page.keyboard.type(name);
    },
    async cursor(n, offset) {
      await page.focus(`${row(n)} textarea`);
      await page.$eval(`${row(n)} textarea`, (area, at) => area.setSelectionRange(at, at), offset);
    },
    speaker: (n) => page.focus(`${row(n)} select`),
  };
}

/** Plays the second voice's sample, which must be the audio of one of its passages. */
async function listen(page, editor, segments) {
  await page.evaluate(() => {
    const { play } = HTMLMediaElement.prototype;
    HTMLMediaElement.prototype.play = function () {
      window.played = this;
      return play.call(this);
    };
  });
  await editor.press(".voice:nth-child(2) .listen");
  await shows(page, ".listen[aria-pressed=true]");
  await shows(page, ".listen[aria-pressed=true]", 0);
  const { to, error } = await page.evaluate(() =>
    ({ to: window.played.currentTime, error: document.querySelector("dialog .error").textContent }));
  const heard = segments.some(({ speaker, end }) => speaker === "2" && to >= end && to < end + 1.5);
  assert(heard && !error, `playback stopped at ${to} s ${error}: ${JSON.stringify(segments)}`);
}

async function correct(page, screenshot) {
  const editor = editorOf(page);
  const stored = async () => JSON.parse(await page.evaluate(storedTranscript, "json")).segments;
  const before = await stored(), describe = (segments) => segments.map((s) => `${s.name}: ${s.text}`).join("|");
  assert(before.length >= 6 && before.slice(0, 6).every((s, i) => s.speaker === String(1 + i % 2)),
    JSON.stringify(before));
  await editor.press("[data-kind=transcript] .edit");
  await shows(page, "dialog.editor");
  await listen(page, editor, before);
  await editor.name(0, "Odile");
  await editor.name(1, "Odile");
  await shows(page, ".same-name:not(:empty)", 2);
  await screenshot("voices");
  await editor.name(1, "Marc");

  await editor.cursor(0, TURNS.A.indexOf("Qui"));
  await editor.keys("Enter");
  await editor.speaker(1);
  await editor.keys("ArrowDown", "Tab", "End", "ArrowLeft", "Enter"); // gives the half to Marc, and merges it
  await editor.press(".passage-tools .insert");
  await page.keyboard.type("Contre <b>!");
  await editor.speaker(2);
  await editor.keys("End");
  await shows(page, "#new-speaker");
  await page.keyboard.type("Lise");
  await editor.keys("Enter");
  await shows(page, "#speaker-2");
  await screenshot("passages");
  await editor.press("#save-changes");
  await shows(page, "[data-kind=transcript][data-status=edited]");

  const after = await stored(), [first, second, third] = after;
  const want = [
    { name: "Odile", text: "Je propose de voter." }, { name: "Marc", text: `Qui est pour ? ${TURNS.B}` },
    { name: "Lise", text: "Contre <b>!" },
    ...before.slice(2).map((s) => ({ ...s, name: { 1: "Odile", 2: "Marc" }[s.speaker] ?? s.name })),
  ];
  assert(describe(after) === describe(want), `stored ${describe(after)}`);
  const times = [before[0].start, first.end, before[1].end, before[2].start];
  assert(first.start < first.end && first.end < before[0].end &&
    [first.start, second.start, third.start, after[3].start].join() === times.join() && second.end === third.start,
  `stored ${JSON.stringify(after)} for ${JSON.stringify(before)}`);
  const vtt = await page.evaluate(storedTranscript, "vtt");
  assert(vtt.includes("<v Lise>Lise: Contre &lt;b&gt;!"), vtt);
}

const CARD = "[data-kind=transcript]", FIRST_PASSAGE = ".passage:first-child textarea";

async function keepCorrections({ editing: { page, visit, check } }) {
  await page.click(`${CARD} .edit`);
  await page.fill(FIRST_PASSAGE, "Je propose d’ajourner.");
  await page.fill("#speaker-0", "Odile Martin");
  await page.goBack();
  await shows(page, "dialog.editor", 0);
  await page.goForward();
  await shows(page, `${CARD} .unsaved-corrections`);
  await page.reload();
  await check("unsaved", `${CARD} .unsaved-corrections`);
  await page.click(`${CARD} .approve`);
  await check("pending", "#pending");
  await page.click("#confirm-no");

  const other = (await visit("deputy")).page;
  await shows(other, "#open-settings");
  await other.evaluate(() => { location.hash = "#recordings"; });
  await other.click(`${CARD} .edit`);
  await other.fill(FIRST_PASSAGE, "Je propose de délibérer.");
  await other.fill("#speaker-1", "Marc Petit");
  await page.click(`${CARD} .edit`);
  await other.click("#save-changes");
  await shows(other, "dialog.editor", 0);
  await other.close();
  await page.click("#save-changes");
  await check("conflict", ".draft-notice", "Je propose de délibérer.");
  await page.click("[data-draft=draftKeepMine]");
  await page.click("#save-changes");
  await shows(page, "dialog.editor, .unsaved-corrections", 0);
  const [first, second] = JSON.parse(await page.evaluate(storedTranscript, "json")).segments;
  const stored = [first.name, first.text, second.name].join("|");
  assert(stored === "Odile Martin|Je propose d’ajourner.|Marc Petit", `stored ${stored}`);
}

async function searchAndAttend({ editing: { page, check } }) {
  await page.fill(`${CARD} [role=searchbox]`, "SANS RESERVE");
  await page.keyboard.press("Enter");
  await page.waitForSelector(".transcript-search [role=status]:has-text(\"2 sur\")");
  await check("search", ".reader mark[aria-current]", "sans réserve");
  await page.click(".play-hit");
  await until("the recording plays from the hit", 10, () =>
    page.$eval(".player video", ({ played }) => played.length > 0 && played.start(0) > 1));
  await page.click("#attendance-toggle");
  await check("attendance", "#attendance-list tbody th", "Salle");
}

async function shareSubtitles({ editing: { page, visit, check } }) {
  assert(await page.locator("[data-file=transcript]").count() === 0, "a transcript that is not approved can be shared");
  await page.click(".new-link summary");
  await page.check("[data-file=recording] input");
  await check("new-link", ".share");
  await page.click(".share");
  const view = await visit("reader", await page.inputValue(".share-link input")), reader = view.page;
  async function subtitles() {
    await reader.click(".play");
    await until("the shared recording plays", 10, () => reader.$eval(".player video", (video) => video.currentTime > 0));
    return reader.$eval(".player video", ({ textTracks: [track] }) => [...track?.cues ?? []].map(({ text }) => text).join());
  }
  await page.click(`${CARD} .approve`);
  await shows(page, `${CARD}[data-status=approved]`);
  await reader.reload();
  assert(await subtitles() === "", "a link without the transcript has subtitles");

  await page.check(".share-link [data-file=transcript] input");
  await check("link", ".save-link");
  await page.click(".save-link");
  await shows(page, ".save-link", 0);
  await page.click(`${CARD} .edit`);
  await page.fill(FIRST_PASSAGE, "Confidentiel.");
  await page.click("#save-changes");
  await shows(page, `${CARD}[data-status=edited]`);
  await reader.reload();
  await reader.waitForSelector(".reader li");
  const text = await subtitles();
  assert(text.includes("d’ajourner") && !text.includes("Confidentiel"), `the subtitles are ${text}`);
  await check("shared", ".player video", undefined, view);
  await reader.close();
}

/** Returns how long the editor takes to open a long transcript, to take words, and to split its last passage. */
async function timeLongTranscript(page, length) {
  await page.evaluate(() => sessionStorage.clear()); // the corrections to the previous one
  await page.reload();
  await shows(page, "[data-kind=transcript] .edit");
  await page.evaluate((count, send = window.fetch) => {
    const segments = Array.from({ length: count }, (_, i) => ({
      start: 6 * i, end: 6 * i + 5, name: "Salle", speaker: `${1 + i % 8}`, text: "Le budget est voté. ".repeat(5),
    }));
    window.fetch = (url, options) =>
      (url.endsWith(".json") ? Promise.resolve(Response.json({ segments })) : send(url, options));
  }, length);
  const editor = editorOf(page);
  const time = async (action, rows) => {
    const started = Date.now();
    await action();
    await page.waitForSelector(`.passage:nth-child(${rows})`);
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
    return Date.now() - started;
  };
  const opening = await time(() => editor.press("[data-kind=transcript] .edit"), length);
  const renaming = await time(() => editor.name(0, "Odile"), length);
  await editor.cursor(length - 1, 0);
  const typing = await time(() => page.keyboard.type("Oui. "), length);
  await editor.cursor(length - 1, 20);
  const splitting = await time(() => editor.keys("Enter"), length + 1);
  return `opens in ${opening} ms, takes a name of 5 letters in ${renaming} ms and a word of 5 in ${typing} ms, ` +
    `splits in ${splitting} ms`;
}

const editing = (browserName) => async (ctx) => {
  need("ffmpeg");
  const diarizer = await startDiarizer(), findings = new Set();
  ctx.undo.push(diarizer.close);
  const deployment = await Deployment.start(ctx, {
    regions: ["paris"], clientSites: ["chromium", "firefox"], pathOf: () => ({ rtt: 10 }),
    chromiumFlags: [`--use-file-for-fake-audio-capture=${await councilRecording(ctx)}`],
    firefoxEnv: browserName === "Firefox" ? await startAudioServer(ctx) : undefined,
    firefoxPrefs: { "security.mixed_content.upgrade_display_content": false }, // the origin only counts as secure
    async settings({ network, region }) {
      const url = `http://${network.sites[region].ipv4}:${await network.serve(region, diarizer.port)}/v1`;
      return { meetings: { enabled: true }, transcribe: { url, diarize: true, whole_utterances: true } };
    },
  });
  const link = deployment.nodes.paris.page + (await deployment.createMeeting()).host;
  const visit = async (browser, name, options, url = link) => {
    const view = await open(await browser, name, url, deployment.out, options);
    ctx.undo.push(view.close);
    return view;
  };
  const chair = await visit(deployment.chromium(), "chair", { locale: "fr", ...DESKTOP });
  await holdCouncil(chair.page);
  let { page } = chair;
  let screenshot = (name) => new KeyboardUser(chair, findings, ctx.out).check(`editor-${name}`, "dialog.editor");
  if (browserName === "Firefox") {
    ({ page } = await visit(deployment.launch("firefox", "secretary"), "secretary"));
    await shows(page, "#open-settings");
    await page.evaluate(() => { location.hash = "#recordings"; });
    await shows(page, "[data-kind=transcript] .edit");
    screenshot = (name) => page.screenshot({ path: path.join(ctx.out, `firefox-editor-${name}.png`) });
  }
  await correct(page, screenshot);
  assert(findings.size === 0, [...findings].join("\n"));
  ctx.editing = {
    page,
    visit: (name, url) => visit(deployment.chromium(), name, { locale: "fr", ...DESKTOP }, url),
    async check(name, selector, text, view = chair) {
      await new KeyboardUser(view, findings, ctx.out).check(`files-${name}`, selector, text);
      assert(findings.size === 0, [...findings].join("\n"));
    },
  };
};

const timing = (browserName) => async (ctx) => {
  const { page } = ctx.editing;
  for (const length of LONG_TRANSCRIPTS) {
    ctx.report.figure(`${length} passages in ${browserName}`, await timeLongTranscript(page, length));
  }
};

/** @param {"Chromium" | "Firefox"} browser */
export default (browser) => [
  { name: "the host names voices, and splits, merges and inserts passages", seconds: 150, vital: true, run: editing(browser) },
  ...browser === "Chromium" ? [
    { name: "corrections outlast Back, a reload and another host's save", seconds: 90, vital: true, run: keepCorrections },
    { name: "the host searches the transcript, plays a hit and reads the attendance list", seconds: 60, run: searchAndAttend },
    { name: "the shared player has the subtitles that the host has approved and shared", seconds: 90, run: shareSubtitles },
  ] : [],
  { name: "long transcripts open and take corrections", seconds: 120, run: timing(browser) },
];
