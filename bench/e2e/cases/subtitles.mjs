// Two browsers in different regions play recorded human speech to a real whisper.cpp, while a third plays a minute of
// silence and noise. The recordings are Asterisk's prompts, by Allison Smith (CC BY-SA 3.0), from Debian's package.
// Before that, a host corrects the transcript of a shared microphone, which a simulated speech server has labelled.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { createServer } from "node:http";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { AgentDispatchClient } from "livekit-server-sdk";
import { DESKTOP, KeyboardUser } from "../lib/accessibility.mjs";
import { launch, launchFirefox, open } from "../lib/browser.mjs";
import { assert, Skip, until } from "../lib/check.mjs";
import { cli } from "../lib/cluster.mjs";
import { Person } from "../lib/people.mjs";
import { need, start } from "../lib/program.mjs";
import { Served } from "../lib/served.mjs";
import { shows } from "../lib/visit.mjs";
import { startAudioServer } from "../soak/audioserver.mjs";

const SOUNDS = "/usr/share/asterisk/sounds/en";
const SPEECH_PORT = 7871;
const SPEECH_URL = `http://127.0.0.1:${SPEECH_PORT}`;
/** 9 s. The server's CPU time is proportional to it, but with much less the model repeats itself. */
const AUDIO_CONTEXT = 448;

/** Marseille has only the noise, so that its node's metrics show whether any of it was sent. */
const REGIONS = { ada: "paris", blaise: "lyon", noise: "marseille" };

/** at is in seconds. Any of its words identifies a sentence, because the model is tiny and a busy browser drops audio. */
const SENTENCES = [
  { speaker: "ada", at: 1, sound: "agent-pass", words: /password|followed|pound/i },
  { speaker: "blaise", at: 12, sound: "conf-waitforleader", words: /begin|leader|arrive/i },
  { speaker: "ada", at: 13, sound: "vm-nobodyavail", words: /nobody|available|moment/i },
  { speaker: "blaise", at: 32, sound: "conf-onlyperson", words: /currently|only|person/i },
];

/** ffmpeg sources that play for 12 s each: silence, hiss, a fan, mains hum and typing. */
const NOISE_SECONDS = 12;
const NOISES = [
  "aevalsrc=0",
  "anoisesrc=c=white:a=0.1:seed=1",
  "anoisesrc=c=brown:a=0.3:seed=1",
  "aevalsrc='0.1*sin(2*PI*100*t)+0.05*sin(2*PI*150*t)'",
  "aevalsrc='0.6*(random(0)-0.5)*exp(-120*mod(t+0.04*sin(9*t),0.19))'",
];

/** Returns an ffmpeg input as a WAV file in base64. */
async function render(...input) {
  return (await promisify(execFile)("ffmpeg", [...input, "-ar", "16000", "-f", "wav", "-"], { encoding: "base64" })).stdout;
}

function clipsOf(name) {
  if (name === "noise") return NOISES.map(async (source, i) => ({ at: i * NOISE_SECONDS, wav: await render("-f", "lavfi", "-i", source, "-t", NOISE_SECONDS) }));
  return SENTENCES.filter((s) => s.speaker === name).map(async ({ at, sound }) => ({ at, wav: await render("-i", `${SOUNDS}/${sound}.g722`) }));
}

/** Runs in the page: notes subtitles in both of LiveKit's formats, and publishes a microphone that client.play feeds. */
async function prepare(client, clips) {
  const { room } = client;
  room.on("transcriptionReceived", (segments, from) => segments.forEach(({ text }) => client.note("subtitle event", { identity: from?.identity, text })));
  room.registerTextStreamHandler("lk.transcription", async (reader, { identity }) => client.note("subtitle stream", { identity, text: await reader.readAll() }));

  const audio = new AudioContext({ sampleRate: 48000, latencyHint: "playback" });
  const microphone = new MediaStreamAudioDestinationNode(audio, { channelCount: 1 });
  const silence = new ConstantSourceNode(audio, { offset: 0 }); // keeps the track running between clips
  silence.connect(microphone);
  silence.start();
  const buffers = await Promise.all(clips.map(({ wav }) => audio.decodeAudioData(Uint8Array.from(atob(wav), (c) => c.charCodeAt(0)).buffer)));
  await room.localParticipant.publishTrack(microphone.stream.getAudioTracks()[0], { source: "microphone", forceStereo: false });
  client.play = () => Promise.all(buffers.map((buffer, i) => new Promise((resolve) => {
    const source = new AudioBufferSourceNode(audio, { buffer });
    source.onended = () => resolve();
    source.connect(microphone);
    source.start(audio.currentTime + clips[i].at);
  })));
}

const notices = async (person) => (await person.seen({ topic: "maille.transcription" })).map((e) => JSON.parse(e.text).state);

async function setUp(ctx) {
  need("ffmpeg");
  if (!process.env.SPEECH_SERVER) throw new Skip("needs SPEECH_SERVER=$(bench/speech/install.sh whisper-tiny)");
  if (!existsSync(`${SOUNDS}/agent-pass.g722`)) throw new Skip("needs the package asterisk-core-sounds-en-g722");
  start(ctx, "whisper", process.env.SPEECH_SERVER, ["--port", SPEECH_PORT, "--audio-ctx", AUDIO_CONTEXT]);
  const dir = path.join(ctx.out, ctx.room);
  const served = new Served(ctx.binary, ctx.out, "127.0.0.1", Object.values(REGIONS), () => ({ drain_s: 1, record: { dir }, transcribe: { url: `${SPEECH_URL}/v1` } }));
  ctx.undo.push(() => served.stop());
  await served.start(40);
  await until("the speech server is ready", 10, () => fetch(`${SPEECH_URL}/health`).then((res) => res.ok, String));
  await Promise.all(Object.entries(REGIONS).map(async ([name, region]) => {
    const who = { name, region, url: `${served.nodes[region].ws}?region=${region}` };
    const person = (ctx.people[name] = await Person.enter({ ...ctx, key: served.key }, ctx.room, who, { publish: false }));
    assert(person.joined.server.region === region, `${name} is in ${person.joined.server.region}`);
    await person.do(10, prepare, await Promise.all(clipsOf(name)));
  }));
  const api = new AgentDispatchClient(served.nodes.paris.http, served.key.name, served.key.secret);
  const { id } = await api.createDispatch(ctx.room, "multi-user-transcriber", { metadata: JSON.stringify({ language: "en", transcript: true }) });
  ctx.transcription = { dir, stop: () => api.deleteDispatch(id, ctx.room) };
  for (const person of Object.values(ctx.people)) await until(`${person.name} is notified`, 5, async () => (await notices(person)).includes("running"));
}

/** Checks that no line has the wrong speaker, and returns the sentences that are missing. */
function missingFrom(lines) {
  for (const { identity, text } of lines) {
    const speakers = SENTENCES.filter((s) => s.words.test(text)).map((s) => s.speaker);
    assert(identity !== "noise" && speakers.every((name) => name === identity), `"${text}" is attributed to ${identity}`);
  }
  return SENTENCES.filter((s) => !lines.some(({ text }) => s.words.test(text))).map((s) => s.sound);
}

async function transcript(ctx) {
  const { dir, stop } = ctx.transcription;
  await Promise.all(Object.values(ctx.people).map((person) => person.ask(30, "play")));
  await stop();
  let segments;
  await until("the transcript is stored", 30, async () => {
    const file = (await readdir(dir, { recursive: true })).find((name) => /^meetings.*\.json$/.test(name));
    if (file) ({ segments } = JSON.parse(await readFile(path.join(dir, file), "utf8")));
    return Boolean(file);
  });
  const shown = segments.map((s) => `\n    ${s.start} to ${s.end} s, ${s.identity}: ${s.text}`).join("");
  ctx.report.figure("transcript", shown);
  assert(missingFrom(segments).length === 0, `the transcript lacks ${missingFrom(segments)}:${shown}`);
}

/** Returns a counter of each node, in the order of REGIONS. */
function counters(pattern) {
  return Promise.all(Object.values(REGIONS).map(async (_, i) => {
    const metrics = await (await fetch(`http://127.0.0.1:${6789 + 10 * i}/metrics`)).text();
    return Number(pattern.exec(metrics)?.[1] ?? 0);
  }));
}

async function subtitles(ctx) {
  // On a slow machine, the nodes drop late subtitles. All others must arrive.
  const late = (await counters(/^maille_transcribe_utterances_total\S*"late"\S* (\S+)/m)).reduce((a, b) => a + b);
  for (const person of Object.values(ctx.people)) {
    for (const type of ["subtitle event", "subtitle stream"]) {
      const missing = missingFrom(await person.seen({ type }));
      assert(missing.length <= late, `${person.name} has no ${type} for ${missing}`);
      ctx.report.figure(`${type}s at ${person.name}`, `${SENTENCES.length - missing.length} of ${SENTENCES.length}`);
    }
  }
}

async function noise(ctx) {
  const energy = await ctx.people.ada.do(5, async (client) => {
    const stats = await client.remote("noise", "microphone").receiver.getStats();
    return [...stats.values()].find((s) => s.type === "inbound-rtp").totalAudioEnergy;
  });
  assert(energy > 0.01, `the noise did not reach the room: its energy is ${energy}`);
  const [paris, lyon, marseille] = await counters(/^maille_transcribe_audio_seconds_total\S* (\S+)/m);
  assert(paris > 0 && lyon > 0 && marseille === 0, `the nodes sent ${paris}, ${lyon} and ${marseille} s of audio`);
}

/** What the two people at the shared microphone say in every utterance. */
const TURNS = { A: "Je propose de voter. Qui est pour ?", B: "Moi, sans réserve." };
/** In seconds. A node compares voices in slots of this duration, and an utterance is shorter than three. */
const SLOT_DURATION = 3;
/** In seconds. The first utterance can be shorter, and then too short for a node to learn two voices from it. */
const WHOLE_DURATION = 3.5;
const LONG_TRANSCRIPT = 5000; // passages, or about 8 hours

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
  return { url: `http://127.0.0.1:${server.address().port}/v1`, close: () => server.close().closeAllConnections() };
}

/** Returns a Chromium whose microphone repeats about 4 s of speech and a pause. */
async function speakingChromium(ctx) {
  const prompt = fileURLToPath(new URL("../../../node/sip/prompts/en/joined.opus", import.meta.url));
  const speech = path.join(ctx.out, "council.wav");
  const filter = "atrim=0.1:1.1,aloop=loop=3:size=48000,apad=pad_dur=1.2";
  await promisify(execFile)("ffmpeg", ["-y", "-i", prompt, "-af", filter, speech]);
  return launch({ more: [`--use-file-for-fake-audio-capture=${speech}`] });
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
async function timeLongTranscript(page) {
  await page.evaluate((count, send = window.fetch) => {
    const segments = Array.from({ length: count }, (_, i) => ({
      start: 6 * i, end: 6 * i + 5, name: "Salle", speaker: `${1 + i % 8}`, text: "Le budget est voté. ".repeat(5),
    }));
    window.fetch = (url, options) =>
      (url.endsWith(".json") ? Promise.resolve(Response.json({ segments })) : send(url, options));
  }, LONG_TRANSCRIPT);
  const editor = editorOf(page);
  const time = async (action, rows) => {
    const started = Date.now();
    await action();
    await page.waitForSelector(`.passage:nth-child(${rows})`);
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
    return Date.now() - started;
  };
  const opening = await time(() => editor.press("[data-kind=transcript] .edit"), LONG_TRANSCRIPT);
  const renaming = await time(() => editor.name(0, "Odile"), LONG_TRANSCRIPT);
  await editor.cursor(LONG_TRANSCRIPT - 1, 20);
  const splitting = await time(() => editor.keys("Enter"), LONG_TRANSCRIPT + 1);
  return `opens in ${opening} ms, takes a name of 5 letters in ${renaming} ms, splits in ${splitting} ms`;
}

/** Stops its node and browsers when it ends, because the next case needs their ports and CPU time. */
const editing = (browserName) => async (ctx) => {
  need("ffmpeg");
  const undo = [], findings = new Set();
  const finish = async () => {
    while (undo.length) await undo.pop()();
  };
  ctx.undo.push(finish);
  const diarizer = await startDiarizer();
  const served = new Served(ctx.binary, ctx.out, "127.0.0.1", ["paris"], () => ({
    drain_s: 1, meetings: { enabled: true }, transcribe: { url: diarizer.url, diarize: true, whole_utterances: true },
  }));
  undo.push(diarizer.close, () => served.stop());
  try {
    await served.start(40);
    const link = (await cli(ctx.binary, "meeting", "create", "Conseil")).match(/http\S+#host=\S+/)[0];
    const visit = async (browser, name, options) => {
      undo.push(() => browser.close());
      const view = await open(browser, name, link, ctx.out, options);
      undo.push(view.close);
      return view;
    };
    const chair = await visit(await speakingChromium(ctx), "chair", { locale: "fr", ...DESKTOP });
    await holdCouncil(chair.page);
    let { page } = chair;
    let screenshot = (name) => new KeyboardUser(chair, findings, ctx.out).check(`editor-${name}`, "dialog.editor");
    if (browserName === "Firefox") {
      const env = { ...process.env, ...await startAudioServer(ctx) };
      ({ page } = await visit(await launchFirefox({ env }), "secretary"));
      await shows(page, "#open-settings");
      await page.evaluate(() => { location.hash = "#recordings"; });
      await shows(page, "[data-kind=transcript] .edit");
      screenshot = (name) => page.screenshot({ path: path.join(ctx.out, `firefox-editor-${name}.png`) });
    }
    await correct(page, screenshot);
    assert(findings.size === 0, [...findings].join("\n"));
    ctx.report.figure(`${LONG_TRANSCRIPT} passages in ${browserName}`, await timeLongTranscript(page));
  } finally {
    await finish();
  }
};

export default [
  ...["Chromium", "Firefox"].map((browser) => ({
    name: `in ${browser}, the host names voices, and splits, merges and inserts passages`, seconds: 150,
    run: editing(browser),
  })),
  { name: "a dispatch starts the transcription, and all participants are notified", seconds: 60, vital: true, run: setUp },
  { name: "the transcript has every sentence with its speaker", seconds: 70, vital: true, run: transcript },
  { name: "the SDK delivers subtitles in the speaker's name", seconds: 10, run: subtitles },
  { name: "a minute of silence and noise sends nothing to the server", seconds: 10, run: noise },
];
