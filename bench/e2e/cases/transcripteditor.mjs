// A host corrects the transcript of a shared microphone, which a simulated speech server has labelled.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { DESKTOP, KeyboardUser } from "../lib/accessibility.mjs";
import { open } from "../lib/browser.mjs";
import { assert, until } from "../lib/check.mjs";
import { need } from "../lib/program.mjs";
import { shows } from "../lib/visit.mjs";
import { Deployment } from "../network/deployment.mjs";
import { startAudioServer } from "../soak/audioserver.mjs";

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
  const prompt = fileURLToPath(new URL("../../../node/sip/prompts/en/joined.opus", import.meta.url));
  const speech = path.join(ctx.out, "council.wav");
  const filter = "atrim=0.1:1.1,aloop=loop=3:size=48000,apad=pad_dur=1.2";
  await promisify(execFile)("ffmpeg", ["-y", "-i", prompt, "-af", filter, speech]);
  return speech;
}

/** Records and transcribes three utterances, and leaves the page on the meeting's files. */
async function holdCouncil(page) {
  await page.fill("#name", "Salle");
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

/** Returns how long the editor takes to open a long transcript, and to split its last passage. */
async function timeLongTranscript(page, length) {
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
  await editor.cursor(length - 1, 20);
  const splitting = await time(() => editor.keys("Enter"), length + 1);
  return `opens in ${opening} ms, takes a name of 5 letters in ${renaming} ms, splits in ${splitting} ms`;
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
    async settings(network, region) {
      const url = `http://${network.sites[region].ipv4}:${await network.serve(region, diarizer.port)}/v1`;
      return { meetings: { enabled: true }, transcribe: { url, diarize: true, whole_utterances: true } };
    },
  });
  const link = deployment.served.nodes.paris.page + (await deployment.createMeeting()).host;
  const visit = async (browser, name, options) => {
    const view = await open(await browser, name, link, deployment.out, options);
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
  page.on("dialog", (dialog) => dialog.accept()); // a reload discards the changes
  for (const length of LONG_TRANSCRIPTS) {
    ctx.report.figure(`${length} passages in ${browserName}`, await timeLongTranscript(page, length));
  }
};

/** @param {"Chromium" | "Firefox"} browser */
export default (browser) => [
  { name: "the host names voices, and splits, merges and inserts passages", seconds: 150, run: editing(browser) },
];
