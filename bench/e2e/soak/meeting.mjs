// The soak test: one long meeting on three nodes, over paths with delay and bursty loss, with a screen share every two
// minutes and a NAT rebinding. The standing checks apply throughout, so any reconnect fails it.
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { startAudioServer } from "../lib/audioserver.mjs";
import { assert, until } from "../lib/check.mjs";
import { all, Deployment } from "../lib/deployment.mjs";
import { Playback } from "../lib/playback.mjs";
import { start } from "../lib/program.mjs";
import { prioritiseMediaThreads } from "../lib/scheduling.mjs";
import { file } from "../lib/site.mjs";
import { standing } from "../lib/standing.mjs";
import { starvation } from "../lib/starvation.mjs";
import { installDevices, resetCameraClock } from "../page/devices.mjs";
import { lipSyncOffset, trend } from "./figures.mjs";
import { observeMarks } from "./page/lipsync.mjs";

const REGIONS = ["paris", "lyon", "reunion"];
const RTT_MS = { "paris reunion": 180, "lyon reunion": 180 };
const pathOf = (a, b) => ({ rtt: RTT_MS[`${a} ${b}`] ?? 40, jitter: 4, loss: 0.01, burst: 2 });

// livekit-client only gets a participant's audio and video in one stream, and so in sync, with this setting.
const claims = { roomConfig: { syncStreams: true } };
/** @type {Record<string, import("../network/clients.mjs").Participant[]>} They take turns sharing their screens. */
const PRESENTERS = {
  page: [
    { name: "chromium", browser: "chromium", client: "page", region: "paris" },
    { name: "firefox", browser: "firefox", client: "page", region: "reunion" },
  ],
  sdk: [
    { name: "chromium", browser: "chromium", client: "1pc", region: "paris", claims, room: { publishDefaults: { videoCodec: "vp9" } } },
    { name: "firefox", browser: "firefox", client: "1pc", region: "reunion", claims },
  ],
};
// The page then has a tile for everybody, also beside a shared screen.
const VIEWPORT = { width: 1060, height: 800 };
// Without a GPU, painting two such windows takes most of a core. The page still requests video for the full size.
const CHEAP_PAINTING = {
  chromiumFlags: ["--force-device-scale-factor=0.5"],
  firefoxPrefs: { "layout.css.devPixelsPerPx": "0.3", "layout.frame_rate": 30 },
};
const SCREEN_HEIGHT = 540; // see ../page/devices.mjs
const BOT_WITH_CAMERA = "paris-0";

// All participants start on the same cores, so the first screen share waits for that load to pass. Freezes count.
const LEAD_IN_S = 8;
// A round consists of a screen share, a pause in which one round has the rebinding, and a measurement of lip sync.
const ROUND_S = 120;
const SHARE_S = 25;
const LIP_SYNC_S = 30;
// A freeze that starts this soon after the rebinding is attributed to it. Firefox checks its path every 4 to 6 s.
const REBINDING_WINDOW_MS = 7000;
// Shorter freezes are not listed.
const NOTABLE_FREEZE_MS = 500;

const MEMORY_METRICS = ["process_resident_memory_bytes", "go_memstats_next_gc_bytes", "go_goroutines"];

/**
 * @typedef {object} Limits
 * @property {number} freezeMs between two rendered frames
 * @property {number} rebindingMs the same, at the rebinding
 * @property {number} lipSyncMs in the last round
 * @property {boolean} [slowPresenter] whether a presenter's browser may withhold the upper layer of its screen
 * @property {number} [growth] of each of MEMORY_METRICS, as a ratio; needs a run of many rounds
 */

class Meeting {
  freezes = [];
  lipSync = [];
  memory = {};

  constructor(ctx, rounds, client, { slowPresenter }) {
    Object.assign(this, { ctx, rounds, participants: PRESENTERS[client], onPage: client === "page", slowPresenter });
  }

  async join() {
    const settings = () => ({ meetings: { enabled: true } });
    this.deployment = await Deployment.start(this.ctx, {
      regions: REGIONS, pathOf, settings, firefoxEnv: await startAudioServer(this.ctx),
      ...this.onPage && CHEAP_PAINTING,
    });
    const { room, guest: link } = this.onPage ? await this.deployment.createMeeting() : this.ctx;
    this.people = await all(this.participants.map((p) => this.deployment.enter({ ...p, link, prepare: installDevices })));
    // The test drivers keep every console message's objects, which would add up over an hour.
    await all(this.people.map((person) => person.do(5, () => window.LivekitClient?.setLogLevel("info"))));
    await all(this.people.map((person) => person.do(5, () => (window.devicePixelRatio = 1))));
    if (this.onPage) await all(this.people.map(({ view: { page } }) => (page.setViewportSize ?? page.setViewport).call(page, VIEWPORT)));
    for (const device of ["microphone", "camera"]) await all(this.people.map((person) => person.ask(15, device, true)));
    this.startBots(room);
    this.cameras = (await all([...this.participants.map((p) => p.name), BOT_WITH_CAMERA].map((name) => this.watch(name, "camera")))).flat();
    // Browsers that decode 720p would leave two cores no reserve.
    await all(this.cameras.filter((c) => c.identity === BOT_WITH_CAMERA).map((c) => c.request("LOW")));
    this.ctx.report.figure("soak: media threads with priority", String(prioritiseMediaThreads()));
    this.checkedUntil = Date.now();
    await sleep(1000 * LEAD_IN_S);
    this.began = Date.now();
  }

  startBots(room) {
    const { deployment } = this, { network, out } = deployment;
    const [program, ...args] = network.sites.bots.command(
      this.ctx.binary, "bench", "run", file("soak/bots.yaml"), "--room", room, "--out", path.join(out, "bots"),
      "--target", REGIONS.map((region) => deployment.nodes[region].ws).join(), "--api-key", deployment.key.name, "--api-secret", deployment.key.secret,
    );
    this.bots = start(this.ctx, "bots", program, args);
  }

  /** Returns a video's playback in each of the other browsers, once it runs. */
  watch(identity, source) {
    return all(this.people.filter((p) => p.name !== identity).map(async (subscriber) => {
      const playback = await Playback.observe(subscriber, identity, source);
      await playback.advances("decoded", 5);
      return playback;
    }));
  }

  async round(n) {
    const at = (seconds) => sleep(Math.max(0, this.began + 1000 * (n * ROUND_S + seconds) - Date.now()));
    await this.share(this.people[n % this.people.length]);
    if (n === this.rounds - 1) await this.ctx.people.chromium.do(5, resetCameraClock);
    if (n === this.rounds >> 1) {
      await at(ROUND_S / 3);
      this.reboundAt = Date.now();
      await all(["chromium", "firefox"].map((name) => this.deployment.network.sites[name].rebind()));
    }
    await at(ROUND_S - LIP_SYNC_S);
    await this.sampleMemory();
    await this.measureLipSync();
    const since = this.checkedUntil;
    this.checkedUntil = Date.now();
    await this.noteFreezes(this.cameras, since);
    console.log(`     minute ${((n + 1) * ROUND_S) / 60}: longest freeze so far ${this.longestFreeze(false)} ms, lip sync ${Object.values(this.lipSync.at(-1)).join(" ")} ms`);
  }

  async share(presenter) {
    const since = Date.now();
    if (this.onPage) await presenter.ask(15, "screen", true);
    else await presenter.do(15, (c) => c.room.localParticipant.setScreenShareEnabled(true, { audio: true }).then(() => {}));
    const screens = await this.watch(presenter.name, "screen_share");
    if (!this.onPage) await all(screens.map((screen) => screen.request("HIGH")));
    await sleep(Math.max(0, since + 1000 * SHARE_S - Date.now()));
    await until(`everybody decodes the screen of ${presenter.name} at full size`, 10, async () => {
      const heights = await all(screens.map(async (screen) => (await screen.advances("decoded", 1)).height));
      return heights.every((height) => height === SCREEN_HEIGHT) || (await this.withholdsScreen(presenter)) || heights;
    });
    await this.noteFreezes(screens, since);
    await presenter.ask(15, "screen", false);
    for (const screen of screens) await until(`${screen.name} has ended`, 5, async () => !(await screen.counters()).id);
  }

  /** A browser that lacks CPU time sends late, which looks like congestion. The node must still request every layer. */
  async withholdsScreen(presenter) {
    if (!this.slowPresenter) return false;
    const layers = (await presenter.ask(5, "sent")).filter(({ source }) => source === "screen_share");
    const withheld = layers.length > 0 && layers.every((layer) => layer.active && ["bandwidth", "cpu"].includes(layer.qualityLimitationReason));
    if (withheld) this.ctx.report.figure(`soak: screen of ${presenter.name}`, `limited by the browser (${layers[0].qualityLimitationReason})`);
    return withheld;
  }

  async noteFreezes(playbacks, since) {
    for (const playback of playbacks) {
      for (const { from, ms } of await playback.stalls(since, NOTABLE_FREEZE_MS)) {
        const rebinding = from + ms > this.reboundAt && from < this.reboundAt + REBINDING_WINDOW_MS;
        this.freezes.push({ video: playback.name, at: new Date(from), ms, rebinding });
      }
    }
  }

  longestFreeze(rebinding) {
    return Math.max(0, ...this.freezes.filter((f) => f.rebinding === rebinding).map((f) => f.ms));
  }

  async measureLipSync() {
    const cameras = this.cameras.filter((c) => c.identity !== BOT_WITH_CAMERA);
    const marks = await all(cameras.map((c) => c.subscriber.do(LIP_SYNC_S, observeMarks, c.identity, LIP_SYNC_S)));
    this.lipSync.push(Object.fromEntries(cameras.map((c, i) => [c.name, lipSyncOffset(marks[i])])));
  }

  async sampleMemory() {
    for (const region of REGIONS) {
      const metrics = await (await fetch(`${this.deployment.nodes[region].admin}/metrics`)).text();
      await writeFile(path.join(this.deployment.out, `metrics-${region}.txt`), metrics);
      for (const name of MEMORY_METRICS) (this.memory[`${name} of ${region}`] ??= []).push(Number(metrics.match(`\n${name} (.+)`)[1]));
    }
  }

  async run(limits) {
    const { freezes, lipSync, memory, deployment: { out } } = this;
    for (let n = 0; n < this.rounds; n++) {
      await this.round(n);
      const counters = Object.fromEntries(await all(this.cameras.map(async (c) => [c.name, await c.counters()])));
      await writeFile(path.join(out, "observations.json"), JSON.stringify({ freezes, lipSync, memory, counters }, null, 1));
      assert((await standing.peek()).length === 0, `stopped after round ${n + 1} of ${this.rounds}`);
      this.checkFreezes(limits);
    }
    for (const { name, view } of this.people) await view.page.screenshot({ path: path.join(out, `${name}.png`) });
  }

  async checkBots() {
    this.bots.kill("SIGINT");
    await this.bots.ended;
    const summary = JSON.parse(await readFile(path.join(this.deployment.out, "bots", "summary.json"), "utf8"));
    const { planned, joined, dropped, resumed, rejoined } = summary.participants;
    assert(joined === planned && dropped + resumed + rejoined === 0, `simulated participants: ${JSON.stringify(summary.participants)}`);
  }

  checkFreezes({ freezeMs, rebindingMs }) {
    const count = this.freezes.filter((f) => !f.rebinding).length;
    this.ctx.report.figure(`soak: freezes of ${NOTABLE_FREEZE_MS} ms or more`, `${count}, the longest ${this.longestFreeze(false)} ms; at the rebinding ${this.longestFreeze(true)} ms`);
    const long = this.freezes.filter((f) => f.ms > (f.rebinding ? rebindingMs : freezeMs));
    assert(long.length === 0, long.map(({ video, ms, at }) => {
      const starved = starvation(this.ctx.starvation.samples, at.getTime(), at.getTime() + ms);
      return `${video} froze for ${ms} ms at ${at.toISOString()} (${starved ?? "not starved then"})`;
    }).join("\n"));
  }

  checkLipSync({ lipSyncMs }) {
    const offsets = Object.entries(this.lipSync.at(-1));
    const text = offsets.map(([video, ms]) => `${video} ${ms} ms`).join(", ");
    this.ctx.report.figure("soak: video behind audio at the end", text);
    assert(offsets.every(([, ms]) => Math.abs(ms) <= lipSyncMs), text);
  }

  checkMemory({ growth }) {
    const trends = Object.entries(this.memory).map(([name, samples]) => ({ name, ...trend(samples) }));
    for (const { name, early, late } of trends) this.ctx.report.figure(`soak: ${name}`, `${early}, later ${late}`);
    for (const { name, early, late } of trends) assert(late <= growth * early, `${name} grew from ${early} to ${late}`);
  }
}

/**
 * @param {number} minutes rounded up to whole rounds
 * @param {Limits} limits
 * @param {"page" | "sdk"} client the meeting service's page, or livekit-client
 * @returns {{name: string, cases: object[]}} an act
 */
export function soak(minutes, limits, client) {
  const rounds = Math.ceil((60 * minutes) / ROUND_S);
  let meeting;
  const check = (name, run) => ({ name, seconds: 20, run: async () => run() });
  return {
    name: `soak-${client}`,
    cases: [
      { name: "browsers and simulated participants join", seconds: 40, vital: true, run: (ctx) => (meeting = new Meeting(ctx, rounds, client, limits)).join() },
      {
        name: `${minutes} minutes with screen shares and a NAT rebinding, and no freeze over ${limits.freezeMs} ms`,
        seconds: rounds * ROUND_S, vital: true, run: () => meeting.run(limits),
      },
      check("the simulated participants stayed connected", () => meeting.checkBots()),
      check(`lip sync within ${limits.lipSyncMs} ms`, () => meeting.checkLipSync(limits)),
      ...(limits.growth ? [check("memory is flat", () => meeting.checkMemory(limits))] : []),
    ],
  };
}

/** The first two minutes, with limits that allow for nodes without CPU priority over the browsers. */
export default Object.keys(PRESENTERS).map((client) => soak(2, { freezeMs: 2500, rebindingMs: 8000, lipSyncMs: 800, slowPresenter: true }, client));
