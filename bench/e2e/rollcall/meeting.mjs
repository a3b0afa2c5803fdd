// A meeting of 150 in three regions: a silent crowd, twenty speakers, and one listener at a time.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { startAudioServer } from "../lib/audioserver.mjs";
import { open } from "../lib/browser.mjs";
import { Hopeless, until } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { Person } from "../lib/people.mjs";
import { start } from "../lib/program.mjs";
import { prioritiseMediaThreads } from "../lib/scheduling.mjs";
import { file } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { installRecorder } from "./page/recorder.mjs";
import { installSpeakers } from "./page/speakers.mjs";
import { AMPLITUDE, DEADLINE_MS, MARKER, measureWords, SAMPLE_RATE, scaleOf, TURN_MS, WORD_MS } from "./words.mjs";

const REGIONS = ["paris", "lyon", "marseille"];
const REGION_RTT_MS = 100;
const CLIENT_RTT_MS = 20;
const CROWD = 129; // see crowd.yaml
export const SPEAKERS = 20;
const SPEAKER_PREFIX = "speaker";
// A speaker starts this long after its microphone is on, and mutes this long after the word.
const LEAD_MS = 300;
const HOLD_MS = 200;
// A listener negotiates the tracks that were published before it joined.
const SETTLE_MS = 6000;
// The listener's window is small, because painting it would take CPU time from its audio.
const CHEAP_PAINTING = {
  chromiumFlags: ["--force-device-scale-factor=0.5"],
  firefoxPrefs: { "layout.css.devPixelsPerPx": "0.3", "layout.frame_rate": 10 },
};

/**
 * @typedef {object} Word
 * @property {string} region of its speaker
 * @property {number} switchMs how long the publication or the unmute took
 * @property {number} heardMs
 * @property {number | null} lateMs from the speaker's microphone to the listener's audio element
 */

const regionOf = (/** @type {number} */ speaker) => REGIONS[speaker % REGIONS.length];

export class Meeting {
  /** @param {object} ctx the act's context */
  constructor(ctx) {
    this.ctx = ctx;
  }

  /** Starts the nodes, and lets the crowd and the speakers join. */
  async fill() {
    const pathOf = (_from, to) => ({ rtt: REGIONS.includes(to) ? REGION_RTT_MS : CLIENT_RTT_MS });
    const firefoxEnv = await startAudioServer(this.ctx);
    this.deployment = await Deployment.start(this.ctx, { regions: REGIONS, pathOf, firefoxEnv, ...CHEAP_PAINTING });
    await this.#addCrowd();
    await this.#addSpeakers();
  }

  async #addCrowd() {
    const { deployment } = this, { network } = deployment;
    const [program, ...args] = network.sites.bots.command(
      this.ctx.binary, "bench", "run", file("rollcall/crowd.yaml"), "--room", this.ctx.room,
      "--target", REGIONS.map((region) => deployment.nodes[region].ws).join(),
      "--api-key", deployment.key.name, "--api-secret", deployment.key.secret,
    );
    this.crowd = start(this.ctx, "crowd", program, args);
    await this.#awaitCrowd();
  }

  #awaitCrowd() {
    return until(`${CROWD} simulated participants are connected`, 10, () => {
      if (this.crowd.exitCode !== null) throw new Hopeless(`maille bench run ended early:\n${this.crowd.printed}`);
      const latest = this.crowd.printed.trimEnd().split("\n").at(-1);
      return latest.includes(` ${CROWD}/${CROWD} `) || latest;
    });
  }

  async #addSpeakers() {
    const { deployment } = this, { testPage, out } = deployment;
    const view = await open(await this.deployment.launch("chromium", "speakers"), "speakers", testPage, out);
    this.speakers = new Person(view, { name: "speakers" });
    await this.speakers.do(5, installSpeakers,
      { wordMs: WORD_MS, leadMs: LEAD_MS, holdMs: HOLD_MS, amplitude: AMPLITUDE });
    for (let i = 0; i < SPEAKERS; i++) {
      const credential = token(this.ctx.room, `${SPEAKER_PREFIX}-${i}`, {}, deployment.key);
      await this.#tellSpeakers("join", `${deployment.nodes[regionOf(i)].ws}?region=${regionOf(i)}`, credential);
    }
  }

  #tellSpeakers(method, ...args) {
    return this.speakers.do(20, (_client, name, list) => window.speakers[name](...list), method, args);
  }

  /**
   * Calls every speaker once, for a new listener that has heard none of them.
   * @param {{name: string, browser: "chromium" | "firefox", client: "1pc" | "page"}} who
   * @param {boolean} published whether the microphones are published, muted, before the listener joins
   * @returns {Promise<Word[]>}
   */
  async call(who, published) {
    await this.#tellSpeakers("reset", published);
    const instance = await this.deployment.launch(who.browser, who.name);
    try {
      const listener = await this.#addListener({ ...who, instance });
      await listener.do(5, () => window.recorder.start());
      const turns = await this.#takeTurns();
      await sleep(DEADLINE_MS);
      const { pcm, clock } = await listener.do(10, () => window.recorder.stop());
      await this.#awaitCrowd();
      await listener.do(5, (client) => client.leave?.() ?? document.getElementById("leave").click());
      return await this.#judge(who.name, Buffer.from(pcm, "base64"), clock, turns);
    } finally {
      delete this.ctx.people[who.name];
      await instance.close();
    }
  }

  async #addListener(who) {
    const options = { marker: MARKER, amplitude: AMPLITUDE, sampleRate: SAMPLE_RATE, speakerPrefix: SPEAKER_PREFIX };
    const beforeJoin = () => this.ctx.people[who.name].do(5, installRecorder, options);
    const listener = await this.deployment.enter({ ...who, region: REGIONS[1], beforeJoin });
    await listener.do(5, () => window.LivekitClient?.setLogLevel("warn")); // it would log each SDP to the test driver
    await sleep(SETTLE_MS);
    prioritiseMediaThreads();
    return listener;
  }

  async #takeTurns() {
    const turns = [];
    await this.#tellSpeakers("wake", 0);
    await sleep(TURN_MS);
    for (let i = 0; i < SPEAKERS; i++) {
      await this.#tellSpeakers("wake", i + 1);
      const turn = await this.#tellSpeakers("turn", i, scaleOf(i));
      turns.push(turn);
      await sleep(Math.max(0, turn.at - LEAD_MS + TURN_MS - Date.now()));
    }
    return turns;
  }

  /** Also saves the recording, as 16-bit PCM at 16 kHz, and the words. */
  async #judge(name, pcm, clock, turns) {
    const samples = Float32Array.from({ length: pcm.length / 2 }, (_, i) => pcm.readInt16LE(2 * i) / 32767);
    const heard = measureWords({ samples, clock }, turns.map(({ at }) => at));
    const words = heard.map((word, i) => ({ region: regionOf(i), switchMs: turns[i].switchMs, ...word }));
    await writeFile(path.join(this.deployment.out, `${name}.pcm`), pcm);
    await writeFile(path.join(this.deployment.out, `${name}.json`), JSON.stringify(words, null, 1));
    return words;
  }
}
