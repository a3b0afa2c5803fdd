// ffmpeg publishes by WHIP with the command that docs/players.md prints, and again after it was killed.
import { execFile, spawn } from "node:child_process";
import { createWriteStream } from "node:fs";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { nodes } from "../../lib/addresses.mjs";
import { assert, Hopeless, Skip, until } from "../../lib/check.mjs";
import { file } from "../../lib/site.mjs";
import { token } from "../../lib/token.mjs";

const SINE = 440; // hertz, of ffmpeg's test tone

/** The command, which ends with the first line that does not end with a backslash. */
async function command() {
  const found = /^ffmpeg (?:.*\\\n)*.*$/m.exec(await readFile(file("../../docs/players.md"), "utf8"));
  assert(found?.[0].includes("-f whip"), `docs/players.md has no command for ffmpeg and WHIP: ${found?.[0]}`);
  return found[0];
}

/** Where programs are found, with FFMPEG before others. */
async function programs() {
  const env = { ...process.env, PATH: (process.env.FFMPEG ? `${path.dirname(path.resolve(process.env.FFMPEG))}:` : "") + process.env.PATH };
  const { stdout } = await promisify(execFile)("ffmpeg", ["-hide_banner", "-muxers"], { env }).catch(() => ({ stdout: "" }));
  if (!/ whip /.test(stdout)) throw new Skip("needs ffmpeg 8 or newer with its whip muxer, in PATH or as FFMPEG=/path/to/ffmpeg");
  return env;
}

async function publish(ctx) {
  const env = { ...(await programs()), TOKEN: token(ctx.room, "studio"), URL: `${nodes.paris.http}/whip/v1` };
  const script = `exec ${await command()}`; // exec: what is killed is ffmpeg, not a shell
  const sids = new Set();
  for (const start of ["first", "second"]) {
    const log = createWriteStream(path.join(ctx.out, `ffmpeg-${start}.log`));
    const ffmpeg = spawn("sh", ["-c", script], { env, stdio: ["ignore", "ignore", "pipe"] });
    const end = () => ffmpeg.kill("SIGKILL");
    process.once("exit", end);
    let said = "";
    ffmpeg.stderr.on("data", (text) => (said = (said + text).slice(-2000))).pipe(log);
    const ended = new Promise((resolve) => ffmpeg.once("close", resolve));
    try {
      for (const person of Object.values(ctx.people)) {
        let before = null;
        await until(`${person.name} sees and hears the ${start} ffmpeg`, 20, async () => {
          if (ffmpeg.exitCode !== null) throw new Hopeless(`the ${start} ffmpeg ended with ${ffmpeg.exitCode}:\n${said}`);
          const camera = (await person.received())["studio/camera"];
          if (!camera?.frames || sids.has(camera.sid)) return { camera, said };
          before ??= camera.frames;
          const hertz = await person.ask(5, "toneOf", "studio", "microphone");
          return (camera.frames > before + 20 && Math.abs(hertz - SINE) < 40) || { camera, hertz };
        });
      }
      sids.add((await Object.values(ctx.people)[0].received())["studio/camera"].sid);
    } finally {
      end();
      await ended;
      process.off("exit", end);
    }
  }
}

export default [{ name: "ffmpeg publishes with the command of docs/players.md, twice with a kill between", seconds: 90, run: publish }];
