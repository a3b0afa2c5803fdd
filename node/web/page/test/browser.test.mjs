// The page's use of the browser, with simulated browsers. No test runs Safari itself.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { open } from "../media/capture.js";
import { candidates, EncoderLoad } from "../client/codecs.js";
import { Controller } from "../media/controller.js";
import { demanded, describe } from "../client/encodings.js";
import { identify, platform } from "../browser/platform.js";
import { AudioOutput, showVideo } from "../media/playback.js";
import { localAnswer, localOffer, offeredTracks, remoteAnswer } from "../client/sdp.js";
import { keepAwake } from "../browser/wakelock.js";
import { Action, Source } from "../client/messages.js";
import { Publisher } from "../client/peers.js";
import { Session } from "../client/session.js";
import { Refused, Socket } from "../client/socket.js";
import { AGENTS, fakeBrowser } from "./fakebrowser.mjs";

function start(t, agent = "chrome") {
  Object.assign(platform, identify({ userAgent: AGENTS[agent] }));
  return fakeBrowser(t);
}

async function joinCall(t, agent) {
  const browser = start(t, agent), controller = new Controller(), deliveries = [];
  const on = { event: (event) => controller.dispatch(event), receipt: ({ id }) => deliveries.push(id) };
  const session = new Session({ bases: ["http://paris"], regions: [], token: "", on });
  controller.join({ session, ended: assert.fail });
  await settle();
  const want = (input, on) => settle(controller.dispatch({ type: "want", input, on }));
  return { browser, controller, session, deliveries, want };
}

const rejoin = { leave: { action: Action.RECONNECT } };

test("a camera that is turned on during a reconnect is published once, at its own size", async (t) => {
  const { browser, want } = await joinCall(t);
  await want("camera", false);
  browser.answers.push(rejoin);
  browser.socket.say(rejoin);
  await want("camera", true);
  browser.live("video")[0].getSettings = () => ({ width: 320, height: 180 }); // an encoder has reduced it
  await settle(t.mock.timers.tick(300));
  const cameras = browser.socket.sent("addTrack").filter(({ source }) => source === Source.CAMERA);
  assert.deepEqual(cameras.map(({ layers }) => layers.map(({ height }) => height)), [[180, 360]]);
  assert.deepEqual(browser.attempts, ["join", "join", "join"]);
  assert.equal(browser.publisher.getTransceivers()[1].sender.parameters.degradationPreference, "maintain-framerate");
});

test("a session that cannot be resumed is joined without a delay", async (t) => {
  const { browser, controller } = await joinCall(t);
  browser.answers.push(rejoin);
  await settle(browser.socket.onclose());
  assert.deepEqual([browser.attempts, controller.state.connection.phase], [["join", "resume", "join"], "connected"]);
});

test("a moderator's mute is confirmed and survives a reload, and an unmute is declined", async (t) => {
  const { browser, controller } = await joinCall(t);
  for (const muted of [true, true, false]) browser.socket.say({ mute: { sid: "TR_microphone", muted } });
  assert.deepEqual(browser.socket.sent("mute").map(({ muted }) => muted), [true, true, true]);
  assert.deepEqual([browser.live("audio")[0].enabled, controller.state.inputs.microphone.problem], [false, "askedToUnmute"]);
  const { microphone, camera } = new Controller().state.inputs;
  assert.deepEqual([microphone.wanted, camera.wanted], [false, true]);
});

test("tracks that the node rejects are closed, and the first m-line keeps the transport", async (t) => {
  const { browser, controller } = await joinCall(t);
  browser.socket.say({ trackUnpublished: { trackSid: "TR_microphone" } });
  browser.socket.say({ requestResponse: { reason: 3, addTrack: { cid: browser.live("video")[0].id } } });
  assert.deepEqual(browser.publisher.getTransceivers().map(({ direction }) => direction), ["inactive", "stopped"]);
  assert.deepEqual([browser.live("audio"), browser.live("video"), controller.state.inputs.camera.problem], [[], [], "trackRefused"]);
});

test("chat waits for a receipt", async (t) => {
  const { browser, session, deliveries } = await joinCall(t);
  const receipt = (sequence) => browser.socket.say({ dataReceipt: { sequence } });
  session.deliver("two packets", [{}, {}]);
  receipt(session.data.sequence - 1);
  assert.deepEqual(deliveries, []);
  receipt(session.data.sequence);
  assert.deepEqual(deliveries, ["two packets"]);
});

test("negotiation continues after a failure, and a change waits for the answer", async (t) => {
  start(t);
  const offers = [], publisher = new Publisher([], ({ offer }) => offers.push(offer.id));
  const failOnce = (method) => t.mock.method(publisher.pc, method, () => Promise.reject(new Error(method)), { times: 1 });
  ["createOffer", "setLocalDescription"].forEach(failOnce);
  for (let i = 0; i < 4; i++) await publisher.negotiate();
  assert.deepEqual(offers, [1]);
  await settle(await publisher.answered({ sdp: "", id: 1 }));
  failOnce("setRemoteDescription");
  await publisher.answered({ sdp: "", id: 2 });
  await publisher.negotiate();
  assert.deepEqual(offers, [1, 2, 3]);
});

for (const [agent, phone] of [["iphone", true], ["android", true], ["chrome", false]]) {
  test(`${agent}: only a phone closes its camera in the background, and reopens an interrupted microphone`, async (t) => {
    const { browser } = await joinCall(t, agent), [microphone] = browser.live("audio");
    await settle(browser.hide(true));
    assert.equal(browser.live("video").length, phone ? 0 : 1);
    microphone.muted = true;
    await settle(browser.hide(false));
    assert.deepEqual([browser.live("video").length, browser.live("audio").map((track) => track !== microphone)], [1, [phone]]);
    assert.deepEqual(browser.publisher.getTransceivers().map(({ sender }) => sender.track.readyState), ["live", "live"]);
  });
}

test("the microphone follows AirPods in and out, although no track ends", async (t) => {
  const { browser } = await joinCall(t, "safari");
  for (const microphones of [["AirPods", "built-in"], ["built-in"]]) {
    await settle(browser.plug(microphones));
    assert.deepEqual(browser.live("audio").map(({ label }) => label), [microphones[0]]);
  }
});

test("an iPhone's camera is measured after its first frame", async (t) => {
  start(t, "iphone").upright = true;
  const { width, height } = await open("camera", "");
  assert.deepEqual([width, height], [360, 640]);
});

for (const [agent, limit, layers] of [
  ["chrome", 1080, 3], ["safari", undefined, 3], ["firefox", 1080, 3], ["oldFirefox", 1080, 1],
]) {
  test(`${agent}: a screen's size limit, layers and unfiltered audio`, async (t) => {
    const browser = start(t, agent), capture = { ...await open("screen", ""), width: 1920, height: 1080 }, { video, audio } = browser.constraints;
    assert.deepEqual([video.height?.max, describe(Source.SCREEN_SHARE, "", capture).encodings.length], [limit, layers]);
    assert.deepEqual([audio.noiseSuppression, audio.autoGainControl], [false, false]);
  });
}

for (const [agent, height, heights] of [
  ["chrome", 1080, [540, 600, 1080]], ["chrome", 600, [450, 500, 600]], ["firefox", 1080, [480, 540, 1080]],
]) {
  test(`${agent}: the layers of a screen of ${height} lines keep enough lines for text`, (t) => {
    start(t, agent);
    const { layers } = describe(Source.SCREEN_SHARE, "", { width: 1920, height }).request;
    assert.deepEqual(layers.map((layer) => layer.height), heights);
  });
}

test("a scrolled frame of a screen's middle layer takes at most 0.7 s of its bitrate", (t) => {
  start(t, "chrome");
  const [, middle] = describe(Source.SCREEN_SHARE, "", { width: 1280, height: 720 }).request.layers;
  const seconds = 8 * 47_000 / middle.bitrate;
  assert.ok(seconds <= 0.7, `${seconds} s`);
});

for (const [settings, sent, cancelsNextTime] of [
  [{ displaySurface: "browser", echoCancellation: false }, true, true],
  [{ displaySurface: "monitor", echoCancellation: true, restrictOwnAudio: true }, true, false],
  [{ displaySurface: "monitor", echoCancellation: true, restrictOwnAudio: false }, true, true],
  [{ displaySurface: "monitor", echoCancellation: false, restrictOwnAudio: false }, false, true],
]) {
  test(`a screen's audio never contains the meeting: ${JSON.stringify(settings)}`, async (t) => {
    const browser = Object.assign(start(t), { settings }), { audio, audioWithheld } = await open("screen", "");
    assert.deepEqual([Boolean(audio), audioWithheld, browser.live("audio").length], [sent, !sent, Number(sent)]);
    assert.equal(browser.constraints.audio.echoCancellation, true);
    await open("screen", "");
    assert.equal(browser.constraints.audio.echoCancellation, cancelsNextTime);
  });
}

test("a phone in the background keeps its microphone when a headset connects, and switches when it returns",
  async (t) => {
  const { browser } = await joinCall(t, "android"), labels = () => browser.live("audio").map(({ label }) => label);
  await settle(browser.hide(true));
  await settle(browser.plug(["headset", "built-in"]));
  assert.deepEqual(labels(), ["built-in"]);
  await settle(browser.hide(false));
  assert.deepEqual(labels(), ["headset"]);
});

test("a page that believes it is offline tries the other nodes too", async (t) => {
  start(t);
  t.mock.method(Socket, "open", () => Promise.reject(new Refused("offline")));
  const session = new Session({ bases: ["http://paris", "http://lyon"], regions: [], token: "" });
  await assert.rejects(session.connect(false));
  assert.equal(session.bases[0], "http://lyon");
});

for (const [agent, calls] of [["chrome", ["sink headset", "attach", "play"]], ["safari", ["attach", "play"]]]) {
  test(`${agent}: the speaker is selected before audio is attached, or not at all`, async (t) => {
    const { elements } = start(t, agent), output = new AudioOutput(document.body, {});
    output.use("headset", "");
    await settle(output.play([{}]));
    assert.deepEqual(elements.map((element) => element.calls), [calls]);
  });
}

test("an iPhone plays silence while nobody speaks", async (t) => {
  const { elements } = start(t, "iphone"), output = new AudioOutput(document.body, {});
  await settle(output.play([]));
  assert.deepEqual(elements.map(({ paused }) => paused), [false]);
  output.close();
  assert.equal(elements[0].srcObject, null);
});

for (const [agent, autoplay, calls] of [["chrome", true, "attach"], ["firefox", true, "attach,attach,play"], ["safari", false, "attach,attach,play"]]) {
  test(`${agent}: how a video starts`, (t) => {
    start(t, agent);
    const video = document.createElement("video");
    showVideo(video, {});
    t.mock.timers.tick(1);
    assert.deepEqual([video.autoplay, video.calls.join()], [autoplay, calls]);
  });
}

test("Firefox shrinks a layer that nobody watches, and restores it", (t) => {
  start(t, "firefox");
  const { encodings } = describe(Source.CAMERA, "", { width: 1280, height: 720 });
  const bitrates = (enabled) => demanded(encodings, [{ quality: 2, enabled }]).map(({ maxBitrate }) => maxBitrate / 1000);
  assert.deepEqual([bitrates(false), bitrates(true)], [[160, 450, 30], [160, 450, 1700]]);
});

test("SDP gets audio NACK, stereo, a start bitrate and Firefox's Opus limit", (t) => {
  start(t);
  const audio = (more = "") => `m=audio 9\r\na=mid:0\r\na=rtpmap:111 opus/48000/2\r\na=fmtp:111 minptime=10${more}\r\n`;
  const video = "m=video 9\r\na=mid:1\r\na=msid:PA_1|camera TR_1\r\na=rtpmap:96 VP8/90000\r\n", nack = "a=rtcp-fb:111 nack\r\n";
  assert.equal(localOffer(localOffer(audio() + video)), audio() + nack + video);
  assert.equal(localAnswer(audio() + audio(), audio() + audio(";sprop-stereo=1") + nack), audio() + audio(";stereo=1") + nack);
  assert.deepEqual([remoteAnswer(video, 200), remoteAnswer(video, 3000)], [`${video}a=fmtp:96 x-google-start-bitrate=900\r\n`, video]);
  assert.deepEqual([...offeredTracks(audio() + video)], [["1", "TR_1"]]);
  platform.firefox = 140;
  assert.equal(remoteAnswer(audio() + audio(";maxaveragebitrate=510000"), 0), audio(";maxaveragebitrate=32000") + audio(";maxaveragebitrate=96000"));
});

test("the wake lock returns with the page, and ends with the call", async (t) => {
  const browser = start(t), call = new AbortController(), locks = [];
  navigator.wakeLock = { request: async () => locks[locks.push({ release: t.mock.fn() }) - 1] };
  keepAwake(call.signal);
  await settle(browser.hide(false));
  call.abort();
  assert.deepEqual(locks.map(({ release }) => release.mock.callCount()), [1, 1]);
});

test("a browser without WebRTC or popovers is warned in its language", () => {
  const warning = (window, prototype) => {
    const element = {};
    runInNewContext(readFileSync(new URL("../browser/support.js", import.meta.url), "utf8"),
      { window, HTMLElement: { prototype }, navigator: { language: "fr-FR" }, document: { getElementById: () => element } });
    return element.textContent?.slice(0, 13);
  };
  const [rtc, popover] = [{ RTCPeerConnection: 1 }, { showPopover: 1 }];
  assert.deepEqual([warning(rtc, popover), warning(rtc, {}), warning({}, popover)], [undefined, "Ce navigateur", "Ce navigateur"]);
});

const sentVideo = (browser) => browser.socket.sent("addTrack").filter(({ layers }) => layers.length > 0)
  .map(({ simulcastCodecs, layers }) => `${simulcastCodecs.map(({ codec }) => codec)} ${layers.at(-1).bitrate}`);

for (const agent of ["android", "firefox", "safari", "iphone"]) {
  test(`${agent} keeps VP8`, async (t) => {
    assert.deepEqual(sentVideo((await joinCall(t, agent)).browser), ["vp8 450000"]);
  });
}

test("only the room's codecs are candidates", (t) => {
  start(t);
  const choice = (...names) => candidates(Source.CAMERA, names.map((name) => `video/${name}`)).join();
  assert.deepEqual([choice("VP8"), choice("H264", "VP9"), choice("VP9")], ["vp8", "vp9,h264", "vp9"]);
  assert.deepEqual([choice("VP8", "VP9", "AV1"), choice("VP8", "AV1")], ["vp9,vp8", "av1,vp8"]);
});

/** Lets the node report which codecs have subscribers. */
function demand(browser, ...needed) {
  const qualities = (codec) => [0, 1].map((quality) => ({ quality, enabled: needed.includes(codec) }));
  const subscribedCodecs = ["vp9", "vp8"].map((codec) => ({ codec, qualities: qualities(codec) }));
  return settle(browser.socket.say({ subscribedQualityUpdate: { trackSid: "TR_camera", subscribedCodecs } }));
}

const cameraSenders = (browser) => browser.publisher.getTransceivers().slice(1).map(({ direction, sender }) =>
  direction ?? (sender.parameters.encodings.some(({ active }) => active) ? "on" : "off"));

test("the backup codec starts beside the first one, replaces it, and outlasts a rejoin", async (t) => {
  const { browser, session } = await joinCall(t);
  await demand(browser, "vp9");
  assert.deepEqual(sentVideo(browser), ["vp9,vp8 337500"]);
  await demand(browser, "vp9", "vp8");
  assert.deepEqual(sentVideo(browser), ["vp9,vp8 337500", "vp8 450000"]);
  assert.equal(browser.socket.sent("addTrack").at(-1).sid, "TR_camera");
  assert.deepEqual([cameraSenders(browser), session.publications.pending], [["on", "on"], false]);
  await demand(browser, "vp8");
  assert.deepEqual(cameraSenders(browser), ["off", "on"]);
  await settle(browser.socket.say(rejoin));
  assert.deepEqual(sentVideo(browser), ["vp8 450000"]);
});

test("a backup codec follows the camera off and on", async (t) => {
  const { browser, want } = await joinCall(t);
  const tracks = () => browser.publisher.getTransceivers().slice(1).map(({ sender }) => sender.track);
  await want("camera", false);
  await demand(browser, "vp8");
  await want("camera", true);
  assert.deepEqual(tracks(), [...browser.live("video"), ...browser.live("video")]);
  await want("camera", false);
  assert.deepEqual(tracks(), [null, null]);
});

test("a refused backup codec leaves the camera on", async (t) => {
  const { browser } = await joinCall(t);
  await demand(browser, "vp9", "vp8");
  const addTrack = browser.socket.sent("addTrack").at(-1);
  await settle(browser.socket.say({ requestResponse: { reason: 3, addTrack } }));
  await demand(browser, "vp9", "vp8");
  assert.deepEqual([cameraSenders(browser), browser.live("video").length], [["on", "stopped"], 1]);
});

test("an encoder is overloaded only if it stays busy and slow", () => {
  const overloaded = (busyShares, more) => {
    const load = new EncoderLoad();
    let totalEncodeTime = 0;
    for (const [i, share] of [0, ...busyShares].entries()) {
      totalEncodeTime += share;
      load.sample([{ id: "f", timestamp: 1000 * i, totalEncodeTime, framesPerSecond: 12, ...more }]);
    }
    return load.overloaded;
  };
  assert(overloaded([1, 1, 1, 1]));
  assert(overloaded([0, 0, 0, 0], { qualityLimitationReason: "cpu" }));
  assert(!overloaded([1, 1, 1, 0.5, 1, 1, 1]));
  assert(!overloaded([1, 1, 1, 1], { framesPerSecond: 28 }));
  assert(!overloaded([1, 1, 1, 1], { powerEfficientEncoder: true }));
});
