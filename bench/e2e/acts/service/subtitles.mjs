// Two browsers in different regions play recorded human speech to a real whisper.cpp, while a third plays a minute of
// silence and noise. The recordings are Asterisk's prompts, by Allison Smith (CC BY-SA 3.0), from Debian's package.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { AgentDispatchClient } from "livekit-server-sdk";
import { assert, Skip, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need, start } from "../../lib/program.mjs";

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
  const dir = path.join(ctx.out, ctx.room, "recordings");
  const deployment = await Deployment.start(ctx, {
    regions: Object.values(REGIONS),
    settings: () => ({ drain_s: 1, record: { dir }, transcribe: { url: `${SPEECH_URL}/v1` } }),
  });
  await until("the speech server is ready", 10, () => fetch(`${SPEECH_URL}/health`).then((res) => res.ok, String));
  await Promise.all(Object.entries(REGIONS).map(async ([name, region]) => {
    const who = { name, region, url: `${deployment.nodes[region].ws}?region=${region}` };
    const person = (ctx.people[name] = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, who, { publish: false }));
    assert(person.joined.server.region === region, `${name} is in ${person.joined.server.region}`);
    await person.do(10, prepare, await Promise.all(clipsOf(name)));
  }));
  const api = new AgentDispatchClient(deployment.nodes.paris.http, deployment.key.name, deployment.key.secret);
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

export default [
  { name: "a dispatch starts the transcription, and all participants are notified", seconds: 60, vital: true, run: setUp },
  { name: "the transcript has every sentence with its speaker", seconds: 70, vital: true, run: transcript },
  { name: "the SDK delivers subtitles in the speaker's name", seconds: 10, run: subtitles },
  { name: "a minute of silence and noise sends nothing to the server", seconds: 10, run: noise },
];
