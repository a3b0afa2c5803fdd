// The built-in page in a crowd, at 100 ms RTT: the short roster, and speakers on the shared audio streams.
import { startAudioServer } from "../../lib/audioserver.mjs";
import { assert, until } from "../../lib/check.mjs";
import { openOffice, shows } from "../../lib/meetingservice.mjs";
import { start } from "../../lib/program.mjs";

const AUDIENCE = 210;
const SHARED_STREAMS = 5;
const SYLLABLE_MS = 200, SENTENCE_MS = 2500;
// The microphone's first frame can overtake the request that unmutes it, and the decoder fades in.
const AUDIBLE_MS = 150;

/** Runs in the lobby. The microphone is silent except during window.utter. */
function scriptMicrophone() {
  const context = new AudioContext(), output = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
  const gain = new GainNode(context, { gain: 0 }), tone = new OscillatorNode(context, { frequency: 440 });
  tone.connect(gain).connect(output);
  tone.start();
  const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getUserMedia = async (wanted) => (wanted.audio ? output.stream.clone() : open(wanted));
  window.utter = (ms) => {
    gain.gain.setValueAtTime(0.3, context.currentTime).setValueAtTime(0, context.currentTime + ms / 1000);
  };
}

/** Runs in the meeting. window.heard becomes the duration of the next tone that is played, in ms. */
function listen() {
  const SAMPLES = 32768, BLOCK = 256, LOUD = 0.05;
  const context = window.listening ??= new AudioContext(), analyser = new AnalyserNode(context, { fftSize: SAMPLES });
  const playing = [...document.querySelectorAll("#sounds audio")].filter((audio) => audio.srcObject && !audio.paused);
  window.inputs = playing.map(({ srcObject }) => context.createMediaStreamSource(srcObject));
  for (const input of window.inputs) input.connect(analyser);
  const samples = new Float32Array(SAMPLES);
  window.heard = 0;
  clearInterval(window.listener);
  window.listener = setInterval(() => {
    analyser.getFloatTimeDomainData(samples);
    let loud = 0;
    for (let i = 0; i < SAMPLES; i += BLOCK) if (samples.subarray(i, i + BLOCK).some((sample) => sample > LOUD)) loud += BLOCK;
    window.heard = Math.max(window.heard, Math.round(1000 * loud / context.sampleRate));
  }, 50);
  return playing.length;
}

async function enterCrowd(ctx) {
  const { deployment, meeting, enter } = await openOffice(ctx, {
    regions: ["paris", "lyon", "marseille"], clientSites: ["chromium", "firefox", "bots"], firefoxEnv: await startAudioServer(ctx),
    pathOf: (_, site) => ({ rtt: ["chromium", "firefox"].includes(site) ? 100 : 10 }),
  });
  ctx.deployment = deployment;
  const [program, ...args] = deployment.network.sites.bots.command(ctx.binary, "bench", "run", "meeting-30", "--link",
    deployment.nodes.paris.page + meeting.guest, "--subscribers", String(AUDIENCE), "--ramp", "8s", "--duration", "10m");
  const audience = start(ctx, "audience", program, args);
  await until("the audience has joined", 40, () => audience.printed.includes(`${AUDIENCE}/${AUDIENCE}`) || audience.printed);
  for (const [browser, region] of [["chromium", "lyon"], ["firefox", "marseille"]]) {
    const person = await enter(browser, { browser, region, prepare: scriptMicrophone });
    await person.ask(5, "microphone", true);
    await until("the microphone is published", 10,
      () => person.do(5, ({ session }) => session.roster.self.tracks.length === 1));
    await person.ask(5, "microphone", false);
  }
}

/** Unmutes and speaks at the same instant. A jitter buffer can stretch what is heard. */
async function speak(from, to, ms) {
  await until("only the shared streams play", 15, async () => await to.do(5, listen) === SHARED_STREAMS);
  await until("the speaker is muted", 10, () => to.do(5, ({ session }) => session.roster.remoteTracks().map(({ muted }) => muted).join() === "true"));
  await from.do(5, (client, ms) => {
    client.microphone(true);
    window.utter(ms);
  }, ms);
  const heard = () => to.do(5, () => window.heard);
  await until(`${to.name} hears ${AUDIBLE_MS} ms`, 5, async () => await heard() >= AUDIBLE_MS || heard());
  await from.ask(5, "microphone", false);
  await until("the speaker is muted again", 10, () => from.do(5, ({ session }) => session.roster.self.tracks[0].muted));
  if (ms === SYLLABLE_MS) console.log(`     ${to.name} heard ${await heard()} of ${SYLLABLE_MS} ms`);
}

async function bothWays({ people: { chromium, firefox } }, ms = SYLLABLE_MS) {
  await speak(chromium, firefox, ms);
  await speak(firefox, chromium, ms);
}

async function listEverybody({ people }) {
  for (const person of Object.values(people)) {
    const { page } = person.view;
    await shows(page, "#people-count", String(AUDIENCE + 2));
    const known = await person.do(5, ({ session }) => session.roster.participants.size);
    assert(known < AUDIENCE / 3, `${person.name} was sent ${known} participants`);
    await page.click("#people-toggle");
    await until("the list is complete", 10,
      () => page.evaluate((n) => document.querySelectorAll("#people-list li").length === n, AUDIENCE + 2));
    await page.click("#people-close");
  }
}

async function failOver(ctx) {
  await ctx.deployment.crash("lyon");
  await until("the page has moved", 20,
    () => ctx.people.chromium.do(5, (client) => client.connected() && client.session.roster.self.region !== "lyon"));
  await bothWays(ctx, SENTENCE_MS); // the new DTLS handshake may not have finished
}

export default {
  name: "page-large-meeting",
  cases: [
    { name: "two browsers join a crowd", seconds: 120, vital: true, run: enterCrowd },
    { name: "the first syllable after unmuting is heard", seconds: 60, run: bothWays },
    { name: "the page counts everybody, and lists them on request", seconds: 60, run: listEverybody },
    { name: "shared audio continues on another node", seconds: 60, allow: { reconnects: ["chromium"] }, run: failOver },
  ],
};
