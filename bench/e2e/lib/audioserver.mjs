// Firefox runs no Web Audio without an output device, so it gets a private PulseAudio server that discards its output.
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { until } from "./check.mjs";
import { need, start } from "./program.mjs";

/**
 * @param {object} ctx the act's context; the server ends with the act
 * @param {number} [rate] of its output device, in Hz
 * @returns {Promise<Record<string, string>>} the environment variables for its clients
 */
export async function startAudioServer(ctx, rate = 48000) {
  need("pulseaudio");
  const home = await mkdtemp(path.join(os.tmpdir(), "maille-audio-"));
  ctx.undo.push(() => rm(home, { recursive: true, force: true }));
  const socket = path.join(home, "socket");
  const server = start(ctx, "pulseaudio", "pulseaudio", [
    "-n", "--exit-idle-time=-1", "--use-pid-file=false", `--load=module-null-sink rate=${rate} norewinds=1`,
    `--load=module-native-protocol-unix auth-anonymous=1 socket=${socket}`,
  ], { HOME: home, XDG_RUNTIME_DIR: home });
  await until("PulseAudio listens", 5, () => existsSync(socket) || server.printed);
  return { PULSE_SERVER: `unix:${socket}` };
}
