// One continuing meeting of a publisher and a viewer, which passes through several phases.
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { interfaceAddress } from "../lib/addresses.mjs";
import { BuiltInPage } from "../lib/builtin.mjs";
import { unwind } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { token } from "../lib/token.mjs";
import { audioLatency, growth, quality, recovered, stalled, videoLatency } from "./figures.mjs";
import { Link } from "./link.mjs";
import { relayBetweenNodes } from "./nodelink.mjs";
import { phases } from "./phases.mjs";

export const CAMERA = { width: 960, height: 540, frameRate: 20 };
export const RECOVERY_TIMEOUT_S = 30;
export const codecs = {
  vp8: { videoCodec: "vp8", simulcast: true },
  vp9: { videoCodec: "vp9", scalabilityMode: "L3T3_KEY", backupCodec: false },
};

// Audio processing would remove the test tone.
const MICROPHONE = { echoCancellation: false, noiseSuppression: false, autoGainControl: false, voiceIsolation: false };
const ONE_SERVER_RTT_MS = { publisher: 100, viewer: 100 };
const TWO_NODES_RTT_MS = { publisher: 20, viewer: 20, nodes: 180 };
const SAMPLE_INTERVAL_MS = 500;
const START_TIMEOUT_S = 40;
// Time at full resolution before the first phase, in which bandwidth estimates and layer bitrates settle, and the node
// changes to the slower feedback of a steady uplink.
const SETTLE_S = 13;

class Participant {
  frames = [];
  series = [];

  async open(browser, url, link) {
    this.context = await (browser.isFirefox ? browser.createBrowserContext() : browser.newContext({ permissions: ["camera", "microphone"] }));
    this.page = await this.context.newPage();
    const listen = { address: browser.isFirefox ? interfaceAddress() : "127.0.0.1" };
    const ports = {};
    await this.page.exposeFunction("relayPort", (address, port) => (ports[`${address} ${port}`] ??= link.relay(address, port, listen)));
    await this.page.goto(`${url}?relay=${listen.address}`);
  }

  /** Joins on the built-in page of the node at a signalling URL. */
  async enter(browser, url, link, name, credential) {
    const { host, searchParams } = new URL(url);
    await this.open(browser, `http://${host}/r/weak`, link);
    await this.page.evaluate(`{${readFileSync(new URL("page.mjs", import.meta.url), "utf8")}};0`);
    await new BuiltInPage(this, { name, region: searchParams.get("region") ?? "" }).join(credential);
    await this.call("adaptPage", CAMERA, MICROPHONE);
  }

  call(method, ...args) {
    return this.page.evaluate(([method, args]) => globalThis.participant[method](...args), [method, args]);
  }

  async sample() {
    const { frames, ...sample } = JSON.parse(await this.call("sample"));
    this.frames.push(...frames);
    this.series.push(sample);
  }

  async leave() {
    if (this.page) await this.call("leave").catch(() => {}); // it may never have joined
    await this.context?.close();
  }
}

export class Meeting {
  #publisher = new Participant();
  #viewer = new Participant();
  #links = {};
  #periods = [];
  #undo = [];
  #clean;

  /**
   * @param {{browsers: {publisher: object, viewer: object}, pageURL: string, server?: import("./server.mjs").Server, maille?: string, out: string}} setup
   * @param {{client: "sdk" | "page", codec: string, twoNodes?: boolean, seed: number}} job
   */
  constructor(setup, { client, codec, twoNodes, seed }) {
    Object.assign(this, { setup, client, codec, twoNodes, id: [client, codec, twoNodes ? "nodes" : "clients", seed].join("-"), rttMs: twoNodes ? TWO_NODES_RTT_MS : ONE_SERVER_RTT_MS });
    for (const hop of Object.keys(this.rttMs)) {
      this.#links[hop] = new Link(seed);
      this.#impair({ hop });
    }
  }

  /**
   * Joins, and waits for steady video at full resolution.
   * @returns {Promise<void>}
   */
  async start() {
    const { browsers, pageURL, server } = this.setup;
    const { urls, key } = this.twoNodes ? await this.#startTwoNodes() : { urls: [server.url, server.url], key: server.key };
    const room = `weak-${this.id}-${Date.now()}`;
    const join = async (participant, name, url, options) => {
      if (this.client === "page") return participant.enter(browsers[name], url, this.#links[name], name, token(room, name, {}, key));
      await participant.open(browsers[name], pageURL, this.#links[name]);
      await participant.call("join", url, token(room, name, {}, key), options);
    };
    const devices = { videoCaptureDefaults: { resolution: CAMERA }, audioCaptureDefaults: MICROPHONE, publishDefaults: { ...codecs[this.codec], dtx: false } };
    await Promise.all([join(this.#publisher, "publisher", urls[0], devices), join(this.#viewer, "viewer", urls[1], {})]);
    if (browsers.publisher.isFirefox) await this.#publisher.call("drawCamera", CAMERA);
    await this.#publisher.call("publish");
    if (await this.#recover(START_TIMEOUT_S) === Infinity) throw new Error(`no steady ${CAMERA.height}p on a clean link within ${START_TIMEOUT_S} s; is the machine busy?`);
    this.#clean = (await this.#watch(SETTLE_S)).viewer;
  }

  /**
   * Runs a phase, after waiting for full resolution on a clean link.
   * @param {string} name
   * @returns {Promise<Record<string, number>>} its figures
   */
  async measure(name) {
    const phase = phases[name];
    if (this.#periods.length) await this.#recover(RECOVERY_TIMEOUT_S);
    const link = this.#links[phase.hop];
    // The viewer can only count the media that arrives, so its link's bytes are counted after the loss too.
    const carried = () => (phase.hop === "viewer" ? link.down.deliveredBytes : link.up.offeredBytes);
    const [from, before] = [Date.now(), carried()];
    this.#impair(phase);
    const { publisher, viewer } = await this.#watch(phase.seconds);
    this.#impair({ hop: phase.hop });
    const [to, bytes] = [viewer.at(-1).at, carried() - before];
    this.#periods.push({ name, from, to });
    const payload = phase.hop === "publisher"
      ? growth(publisher, "bytesSent") - growth(publisher, "retransmittedBytesSent")
      : growth(viewer, "bytesReceived") - growth(viewer, "retransmittedBytesReceived");
    return {
      stalled: stalled(this.#viewer.frames, from, to),
      ...quality(this.#viewer.frames, from, to),
      concealed: growth(viewer, "concealedSamples") / growth(viewer, "totalSamplesReceived"),
      videoLatency: videoLatency(this.#viewer.frames, from, to),
      audioLatency: audioLatency(this.#clean, viewer),
      kbit: (8 * bytes) / (to - from),
      overhead: bytes / payload - 1,
      recovery: phase.recovery ? await this.#recover(RECOVERY_TIMEOUT_S) : NaN,
    };
  }

  /** @returns {Promise<void>} */
  async close() {
    const record = { phases: this.#periods, frames: this.#viewer.frames, publisher: this.#publisher.series, viewer: this.#viewer.series };
    writeFileSync(path.join(this.setup.out, `${this.id}.json`), JSON.stringify(record));
    await Promise.all([this.#publisher.leave(), this.#viewer.leave()]);
    await unwind(this.#undo);
    for (const link of Object.values(this.#links)) link.close();
  }

  async #startTwoNodes() {
    const ctx = { binary: this.setup.maille, out: this.setup.out, room: this.id, undo: this.#undo };
    const { nodes, key, out } = await Deployment.start(ctx, { ...await relayBetweenNodes(ctx, this.#links.nodes), kill: true });
    ctx.undo.push(async () => {
      for (const { region, admin } of Object.values(nodes)) {
        writeFileSync(path.join(out, `${region}.metrics`), await fetch(`${admin}/metrics`).then((r) => r.text(), String));
      }
    });
    return { urls: Object.values(nodes).map(({ ws, region }) => `${ws}?region=${region}`), key };
  }

  #impair({ hop, up, down }) {
    const delayMs = this.rttMs[hop] / 2;
    this.#links[hop].up.conditions = { delayMs, ...up };
    this.#links[hop].down.conditions = { delayMs, ...down };
  }

  /** Returns the seconds until full resolution, or Infinity. */
  async #recover(timeoutS) {
    const from = Date.now();
    const seconds = () => recovered(this.#viewer.frames, from, CAMERA);
    await this.#watch(timeoutS + 1, () => seconds() !== null);
    return seconds() ?? Infinity;
  }

  /** Returns the samples of both participants, starting with the last one before the call. */
  async #watch(seconds, done = () => false) {
    const first = Math.max(0, this.#viewer.series.length - 1);
    for (const end = Date.now() + 1000 * seconds; Date.now() < end && !done(); ) {
      await sleep(Math.min(SAMPLE_INTERVAL_MS, end - Date.now()));
      await Promise.all([this.#publisher.sample(), this.#viewer.sample()]);
    }
    return { publisher: this.#publisher.series.slice(first), viewer: this.#viewer.series.slice(first) };
  }
}
