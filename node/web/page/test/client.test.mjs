// The client's decisions: the roster, subscriptions, statistics, regions and failover.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ParticipantState, decodeRequest, encodeRequest } from "../client/messages.js";
import { Outage, arrived } from "../client/outage.js";
import { byRegion, median, order, probe } from "../client/regions.js";
import { Roster } from "../client/roster.js";
import { incoming, judge, outgoing, path, steady, worst } from "../client/stats.js";
import { Subscriptions } from "../client/subscriptions.js";
import { Watchdog } from "../client/watchdog.js";
import { crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

test("the roster ignores stale updates and the late end of an earlier session, and never changes a report", () => {
  const roster = new Roster(), names = (list) => [...list].map(({ name }) => name).join();
  roster.reset(info("me"), [info("ada", { version: 5 })]);
  const first = roster.participants, gone = { state: ParticipantState.DISCONNECTED };
  for (const [update, want] of [
    [info("ada", { version: 4, name: "stale" }), "+ - =me,ada"],
    [info("ada", { sid: "PA_2", name: "Ada" }), "+ - =me,Ada"],
    [info("ada", gone), "+ - =me,Ada"],
    [info("bob"), "+bob - =me,Ada,bob"],
    [info("ada", { sid: "PA_2", ...gone }), "+ -Ada =me,bob"],
    [info("me", gone), "+ - =me,bob"],
  ]) {
    const { joined, left } = roster.update([update]);
    assert.equal(`+${names(joined)} -${names(left)} =${names(roster.participants.values())}`, want);
  }
  assert.equal(names(first.values()), "me,ada");
});

test("the page subscribes to the videos on screen and to recent microphones, or leaves the audio to the node", () => {
  const roster = new Roster(), subscriptions = new Subscriptions();
  const change = (n, options) => roster.update([info(`p${n}`, options)]);
  const describe = ({ subscription, trackSetting: setting, sharedAudio }) => {
    if (sharedAudio?.enabled) return "shared";
    if (subscription) return (subscription.subscribe ? "+" : "-") + subscription.trackSids;
    return setting.trackSids + (setting.priority ? "!" : "") + (setting.disabled ? "paused" : setting.width || "");
  };
  const short = (text) => text.replace(/(c)amera-p|(m)icrophone-p/g, "$1$2");
  const show = (requests) =>
    short(requests.map((request) => describe(decodeRequest(encodeRequest(request)))).join(" "));
  const hear = () => show(subscriptions.hear(roster.remoteTracks()));
  const watch = (width, ...ns) =>
    show(subscriptions.watch(new Map(ns.map((n) => [`camera-p${n}`, { width, height: width }]))));
  const resumed = () =>
    show(subscriptions.resumed(roster.remoteTracks().filter(({ sid }) => /^(c1|c2|m3|m7|m150)$/.test(short(sid)))));

  roster.reset(info("me", { open: true }), crowd(149).map((identity) => info(identity)));
  change(7, { open: true });
  assert.deepEqual([hear(), hear()], ["m7! +m7", ""]);
  change(150, { open: true });
  assert.equal(hear(), "+m150");

  assert.deepEqual([watch(320, 1, 2), watch(320, 1, 2)], ["c1,c2!320 +c1,c2", ""]);
  assert.equal(watch(320, 1, 9), "-c2 c9!320 +c9");
  assert.equal(watch(0, 1, 9), "c1,c9!paused");
  assert.deepEqual([show([{ subscription: subscriptions.state }]), resumed()],
    ["+m7,m150,c1,c9", "-c2,m3 c1,c9!paused"]);

  // The microphones of the last 16 speakers stay subscribed.
  for (let n = 40; n > 20; n--) {
    change(n, { open: true });
    assert.equal(hear(), `m${n}! +m${n}`);
    change(n);
    assert.equal(hear(), n > 24 ? "" : `-m${n + 16}`);
  }

  // A small meeting needs no negotiation to unmute.
  roster.reset(info("me"), [info("p1"), info("p2")]);
  assert.equal(hear(), "+m1,m2");

  // A node that offers shared audio takes over in a large meeting. An earlier release cannot.
  subscriptions.connected({ sharedAudio: true });
  assert.equal(hear(), "");
  for (let n = 3; n < 20; n++) change(n, { open: n === 7 });
  assert.deepEqual([hear(), hear(), resumed(), subscriptions.shared], ["shared", "", "-c2 c1,c9!paused", true]);
  subscriptions.connected({ sharedAudio: false });
  assert.equal(hear(), "+m7");
});

test("the statistics become rates, a path and a quality", () => {
  const sample = (timestamp, more) => ({ timestamp, kind: "video", frameWidth: 640, frameHeight: 360, ...more });
  const before = sample(1000, {
    framesDecoded: 10, bytesReceived: 1000, packetsReceived: 100, packetsLost: 5, jitterBufferDelay: 1,
    jitterBufferEmittedCount: 10,
  });
  const rates = incoming(sample(3000, {
    framesDecoded: 40, bytesReceived: 26_000, packetsReceived: 190, packetsLost: 15, jitterBufferDelay: 2.5,
    jitterBufferEmittedCount: 40, totalFreezesDuration: 0.5,
  }), before);
  const video = { kind: "video", width: 640, height: 360 };
  assert.deepEqual(rates, { ...video, fps: 15, bitrate: 100_000, loss: 0.1, buffer: 50, freeze: 0.25 });
  assert.deepEqual(incoming(before), { ...video, fps: NaN, bitrate: NaN, loss: NaN, buffer: 100, freeze: NaN });
  assert.deepEqual([{ fps: 15, freeze: 0.05 }, { fps: 0, freeze: 0 }, undefined]
    .map((last) => steady(rates, last).freeze),
    [0.15, NaN, NaN]);

  const report = new Map([
    ["T", { type: "transport", selectedCandidatePairId: "P" }], ["L", { candidateType: "host", protocol: "tcp" }],
    ["P", { type: "candidate-pair", currentRoundTripTime: 0.03, localCandidateId: "L" }],
  ]);
  assert.deepEqual([path(report), path(new Map())], [{ rtt: 30, protocol: "tcp" }, { rtt: NaN, protocol: "" }]);
  const sent = (timestamp, bytesSent) => new Map([
    ["O", { id: "O", type: "outbound-rtp", timestamp, bytesSent }],
    ["R", { type: "remote-inbound-rtp", fractionLost: 0.1 }],
  ]);
  assert.deepEqual(outgoing(sent(2000, 3000), sent(1000, 1000)), { bitrate: 16_000, loss: 0.1 });
  assert.deepEqual([{}, { rtt: NaN }, { loss: 0 }, { loss: 0.03, rtt: 10 }, { loss: 0, rtt: 900 }].map(judge),
    ["", "", "good", "fair", "poor"]);
  assert.equal(worst("good", "", "fair"), "fair");
});

test("an outage is the longest gap of audio or video, also if a new connection restarts its counters", () => {
  const outage = new Outage(["video", "audio"], 0);
  outage.see({ video: 9, audio: 50 }, 10);
  outage.see({ video: 10, audio: 52 }, 60);
  outage.see({}, 300);
  outage.see({ video: 0, audio: 1 }, 700);
  assert.equal(outage.since(60), false);
  outage.see({ video: 1, audio: 3 }, 900);
  outage.see({ video: 2, audio: 5 }, 950);
  assert.deepEqual([outage.since(60), outage.since(950), outage.longest], [true, false, 840]);
  const rtp = (kind, more) => [kind, { type: "inbound-rtp", kind, ...more }];
  assert.deepEqual(arrived(new Map([
    rtp("video", { framesDecoded: 3, packetsReceived: 99 }), rtp("audio", { packetsReceived: 5 }),
    ["x", { type: "transport" }],
  ])), { video: 3, audio: 5 });
});

test("a region's second node is only probed if its first is down, and all remain for a failover", async (t) => {
  const nodes = [..."abc"]
    .flatMap((region) => [1, 2, 3].map((n) => ({ node: region + n, region, url: `http://${region}${n}` })));
  const probed = new Set();
  let now = 0;
  t.mock.method(performance, "now", () => now);
  t.mock.method(Math, "random", () => 0);
  t.mock.method(globalThis, "fetch", async ({ host }) => {
    probed.add(host);
    now += host[0] === "a" ? 20 : 10;
    if (host === "b1" || host[0] === "c") throw new Error("down");
  });
  const regions = byRegion(nodes);
  for (const region of regions) await probe(region);
  assert.deepEqual([...probed], ["a1", "b1", "b2", "c1", "c2"]);
  assert.deepEqual(order(regions[1].url, "http://own", nodes).map((url) => new URL(url).host),
    ["b2", "own", "a1", "b3", "a2", "a3"]);
  assert.deepEqual([median([5, 1, 3]), median([4, 1, 3, 2])], [3, 2.5]);
});

for (const [situation, { pongs, lost, opening }, want] of [
  ["its node is lost", { lost: ["paris"] }, "http://lyon at 400"],
  ["its node is lost while it connects", { lost: ["paris"], opening: { base: "http://paris", since: 50 } },
    "http://lyon at 300"],
  ["its own network is down", { lost: ["brest"] }, "stays"],
  ["only the other nodes have lost its node", { pongs: true, lost: ["paris"] }, "stays"],
]) {
  test(`the page's watchdog, when ${situation}`, async (t) => {
    let now, check, outcome = "stays";
    t.mock.method(performance, "now", () => now);
    t.mock.method(globalThis, "setInterval", (callback) => { check = callback; });
    t.mock.method(globalThis, "fetch", async () => ({ json: async () => lost }));
    const regions = ["paris", "lyon"].map((node) => ({ node, url: `http://${node}` }));
    const socket = { node: "paris", heard: 0, ping() { this[pongs ? "heard" : "pingedAt"] = now; } };
    new Watchdog({
      regions, bases: regions.map(({ url }) => url), opening, socket: opening ? null : socket,
      failOver: (base) => { outcome = `${base} at ${now}`; },
    });
    for (now = 50; now < 3000 && outcome === "stays"; now += 50) {
      check();
      await new Promise(setImmediate);
    }
    assert.equal(outcome, want);
  });
}
