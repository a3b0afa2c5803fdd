// The chair streams the council to the operator's RTMP server, which ffmpeg plays.
import { execFile } from "node:child_process";
import { readFile, readdir, stat } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { assert, until } from "../../lib/check.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { start } from "../../lib/program.mjs";
import { streamServerOf } from "./chamber.mjs";

const KEY = "k3y-0f-th3-c0uncil";
/** In bytes: a few seconds. */
const ENOUGH = 100_000;

export async function streams(ctx) {
  const { host, firefox, deployment: { network: { sites }, out } } = ctx.chamber, file = path.join(out, "stream.mkv");
  await host.press("#host-toggle");
  await host.press("#stream");
  await host.type("#stream-key", KEY);
  await host.check("stream-dialog", "#stream-start");
  await host.press("#stream-start");
  await host.check("stream-retrying", "#stream-warning", "injoignable");
  await shows(firefox.view.page, "#recording", "streamed live");

  const [program, ...args] = [...sites.paris.command(), "ffmpeg", "-v", "warning", "-analyzeduration", "1M",
    "-listen", "1", "-i", `${streamServerOf(sites)}/${KEY}`, "-c", "copy", "-flush_packets", "1", file];
  const server = start(ctx, "rtmp", program, args);
  await host.page.waitForSelector("#stream-warning", { state: "hidden", timeout: 40_000 });
  await until("the server receives the meeting", 40, async () => (await stat(file).catch(() => ({}))).size > ENOUGH);

  await host.press("#host-toggle");
  await host.check("stream-live", "#stream-state", "reçoit");
  await host.sees("#record", "Démarrer");
  await host.press("#lock", "Space");
  await host.escapeTo("#host-toggle");
  await host.check("stream-paused", "#stream-warning", "suspendue");
  await host.press("#stream-continue");
  await host.check("stream-closed-session", "#stream-warning", "pas un huis clos");
  await host.press("#stream-stop");
  await until("the stream has ended", 20, () => server.exitCode !== null);
  await host.page.waitForSelector("#recording", { state: "hidden" });
  assert(!server.printed.includes("Unexpected stream"), `the server got another key: ${server.printed}`);

  const probe = ["-v", "error", "-show_entries", "stream=codec_name", "-of", "csv=p=0", file];
  const codecs = (await promisify(execFile)("ffprobe", probe)).stdout.trim().split("\n").sort().join();
  assert(codecs === "aac,h264", `the stream has ${codecs}`);
  const logs = (await readdir(out, { recursive: true })).filter((name) => /(paris|lyon|brest).*\.log$/.test(name));
  assert(logs.length >= 3, `the nodes' logs are ${logs}`);
  for (const name of logs) assert(!(await readFile(path.join(out, name), "utf8")).includes(KEY), `${name} has the key`);
}
