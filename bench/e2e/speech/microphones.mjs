// @ts-check
// Microphones that play a WAV file once, for each browser.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { startAudioServer } from "../lib/audioserver.mjs";
import { until } from "../lib/check.mjs";
import { start } from "../lib/program.mjs";
import { startSpeaking } from "./page/words.mjs";

/**
 * @typedef {object} Microphone
 * @property {object} browserOptions for Deployment.start
 * @property {(speaker: import("../lib/people.mjs").Person) => Promise<number>} start turns the speaker's microphone on,
 *   and returns when the file started, in Unix ms
 */

/** @type {Record<string, (ctx: object, file: string) => Promise<Microphone>>} */
export const microphones = {
  chromium: async (_ctx, file) => ({
    browserOptions: { chromiumFlags: [`--use-file-for-fake-audio-capture=${file}%noloop`] },
    start: (speaker) => speaker.do(5, startSpeaking),
  }),

  // Firefox cannot capture from a file, so it records what a PulseAudio sink plays.
  async firefox(ctx, file) {
    const env = await startAudioServer(ctx);
    const options = { env: { ...process.env, ...env } };
    const pactl = (/** @type {string} */ line) => promisify(execFile)("pactl", line.split(" "), options);
    await pactl("load-module module-null-sink sink_name=voice rate=48000 norewinds=1");
    await pactl("load-module module-remap-source master=voice.monitor source_name=microphone");
    await pactl("set-default-source microphone");
    await pactl("set-default-sink null");
    return {
      browserOptions: { firefoxEnv: env, firefoxPrefs: { "media.navigator.streams.fake": false } },
      async start(speaker) {
        await speaker.do(15, startSpeaking);
        const player = start(ctx, "paplay", "paplay", ["--verbose", "--device=voice", "--latency-msec=100", file], env);
        await until("the recording plays", 5, () => player.printed.includes("Stream started") || player.printed);
        return Date.now();
      },
    };
  },
};
