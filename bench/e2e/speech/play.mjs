// Plays a recording into the built-in page's microphone, with its default audio processing and over a lossy line. Writes
// OUT/words.json with the words that another region saw. bench/speech runs and scores it.
import { mkdir, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentDispatchClient } from "livekit-server-sdk";
import { playOnce } from "../lib/act.mjs";
import { Report } from "../lib/check.mjs";
import { site } from "../lib/site.mjs";
import { StarvationMonitor } from "../lib/starvation.mjs";
import { Deployment } from "../network/deployment.mjs";
import { shows } from "../workday/office.mjs";
import { startSpeaking, watchSubtitles } from "./page/words.mjs";

const PATH = { rtt: 40, loss: 0.01, burst: 2 };
const SETUP_S = 60;
const [binary, out, speechServer, file, seconds] = process.argv.slice(2);
const engine = path.isAbsolute(speechServer);

/** @param {object} ctx the act's context */
async function play(ctx) {
  const deployment = await Deployment.start(ctx, {
    regions: ["paris", "lyon"], clientSites: ["chromium"], pathOf: () => PATH, chromiumFlags: [`--use-file-for-fake-audio-capture=${file}%noloop`],
    async settings(network, region) {
      if (engine) return { transcribe: { engine_dir: speechServer } };
      const url = `http://${network.sites[region].ipv4}:${await network.serve(region, Number(new URL(speechServer).port))}/v1`;
      return { transcribe: { url } };
    },
  });
  const { nodes, key } = deployment.served;
  // The preview would already start the recording.
  const origins = deployment.regions.map((region) => ({ origin: nodes[region].page, localStorage: [{ name: "maille.microphone", value: "off" }] }));
  const enter = (name, region) => deployment.enter({ name, region, browser: "chromium", client: "page", context: { storageState: { cookies: [], origins } } });
  const speaker = await enter("speaker", "paris"), reader = await enter("reader", "lyon");
  await new AgentDispatchClient(nodes.paris.http, key.name, key.secret).createDispatch(ctx.room, "multi-user-transcriber");
  await shows(reader.view.page, "#transcribing", "transcribed"); // before that, the button would ask for a dispatch
  await reader.do(5, watchSubtitles);
  await shows(reader.view.page, "#subtitles");
  const started = await speaker.do(5, startSpeaking);
  if (!engine) await fetch(`${speechServer}/?started=${started}`);
  await sleep(1000 * Number(seconds));
  await reader.view.page.screenshot({ path: path.join(out, "reader.png") });
  const words = (await reader.do(5, () => window.shownWords)).map(({ word, at }) => ({ word, at: at - started }));
  await writeFile(path.join(out, "words.json"), JSON.stringify(words));
}

await rm(out, { recursive: true, force: true });
await mkdir(out, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
const report = new Report();
await playOnce({ binary: path.resolve(binary), out, report, site: await site(), starvation: new StarvationMonitor() }, {
  name: "speech", cases: [{ name: "a recording is transcribed", seconds: Number(seconds) + SETUP_S, run: play }],
});
process.exit(report.failed.length + report.skipped.length > 0 ? 1 : 0);
