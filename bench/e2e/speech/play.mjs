// Plays a recording into the built-in page's microphone, with its default audio processing and over a lossy line. Writes
// observation.json with the words that another region saw and, with the engine, transcript.json. bench/speech runs and
// scores it.
import { once } from "node:events";
import { copyFile, mkdir, readdir, rm, writeFile } from "node:fs/promises";
import http from "node:http";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentDispatchClient } from "livekit-server-sdk";
import { playOnce } from "../lib/act.mjs";
import { Report, until } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { shows } from "../lib/meetingservice.mjs";
import { site } from "../lib/site.mjs";
import { StarvationMonitor } from "../lib/starvation.mjs";
import { microphones } from "./microphones.mjs";
import { watchLag, watchSubtitles } from "./page/words.mjs";

/**
 * @typedef {object} Options
 * @property {string} binary
 * @property {string} out a directory
 * @property {string} audio a WAV file
 * @property {number} seconds for which the meeting lasts once the audio has started
 * @property {"chromium" | "firefox"} browser the speaker's
 * @property {string} [server] URL of a speech server on this machine
 * @property {object} [engine] instead of server, the transcribe settings of the speaker's node
 * @property {string} [metadata] of the dispatch
 * @property {Record<string, string>} [attributes] the speaker's
 */

const PATH = { rtt: 40, loss: 0.01, burst: 2 };
const SETUP_S = 120;
const BACKLOG_S = 600; // for the engine to finish the transcript
const SPEAKER_REGION = "paris", READER_REGION = "lyon";
/** @type {Options} */
const options = JSON.parse(process.argv[2]);
const logs = path.join(options.out, "logs"), storage = path.join(logs, "storage");

/**
 * @param {import("../network/network.mjs").Network} network
 * @param {string} region
 * @returns {Promise<object>} the configuration of a region's node
 */
async function settings({ network, region }) {
  const record = { dir: storage };
  if (options.engine && region === SPEAKER_REGION) return { transcribe: options.engine, record };
  const port = await network.serve(region, options.server ? Number(new URL(options.server).port) : await idleServer());
  return { transcribe: { url: `http://${network.sites[region].ipv4}:${port}/v1` }, record };
}

/**
 * Starts a speech server for the reader's node, where nobody speaks. Without one the node would not announce the
 * transcription, and with the engine it would load a second model.
 * @returns {Promise<number>} its port
 */
async function idleServer() {
  const server = http.createServer((_request, response) => response.end('{"text": ""}'));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

async function copyTranscript() {
  let name;
  await until("the transcript is stored", BACKLOG_S, async () => {
    name = (await readdir(storage, { recursive: true })).find((file) => file.endsWith("-transcript.json"));
    return Boolean(name);
  });
  await copyFile(path.join(storage, name), path.join(options.out, "transcript.json"));
}

/** @param {object} ctx the act's context */
async function play(ctx) {
  const microphone = await microphones[options.browser](ctx, options.audio);
  const deployment = await Deployment.start(ctx, {
    regions: [SPEAKER_REGION, READER_REGION], clientSites: [...new Set(["chromium", options.browser])],
    pathOf: () => PATH, settings, ...microphone.browserOptions,
  });
  const { nodes, key } = deployment;
  // The preview would already start the recording.
  const localStorage = [{ name: "maille.microphone", value: "off" }];
  const origins = deployment.regions.map((region) => ({ origin: nodes[region].page, localStorage }));
  const page = { client: "page", context: { storageState: { cookies: [], origins } } };
  const speaker = await deployment.enter({
    ...page, name: "speaker", region: SPEAKER_REGION, browser: options.browser,
    claims: { attributes: options.attributes },
  });
  const reader = await deployment.enter({ ...page, name: "reader", region: READER_REGION, browser: "chromium" });
  const agents = new AgentDispatchClient(nodes[SPEAKER_REGION].http, key.name, key.secret);
  const dispatch = await agents.createDispatch(ctx.room, "multi-user-transcriber", { metadata: options.metadata });
  await shows(reader.view.page, "#transcribing"); // before that, the button would ask for a dispatch
  await reader.do(5, watchSubtitles);
  await shows(reader.view.page, "#subtitles");
  const started = await microphone.start(speaker);
  await speaker.do(5, watchLag);
  if (options.server) await fetch(`${options.server}/?started=${started}`);
  await sleep(started + 1000 * options.seconds - Date.now());
  const words = await reader.do(5, () => window.shownWords), lags = await speaker.do(5, () => window.lags);
  await writeFile(path.join(options.out, "observation.json"), JSON.stringify({ started, words, lags }));
  await agents.deleteDispatch(dispatch.id, ctx.room);
  if (options.engine) await copyTranscript();
}

await rm(logs, { recursive: true, force: true });
await mkdir(storage, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
const report = new Report();
const ctx = {
  binary: path.resolve(options.binary), out: logs, report, site: await site(), starvation: new StarvationMonitor(),
};
await playOnce(ctx, {
  name: "speech",
  cases: [{ name: "a recording is transcribed", seconds: SETUP_S + options.seconds + BACKLOG_S, run: play }],
});
process.exit(report.failed.length + report.skipped.length > 0 ? 1 : 0);
