// Encryption fails closed: with clear frames from the node, a worker that has crashed, and a key holder that vanishes.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { Capture } from "./capture.mjs";
import { exposeWorkers, sendClear } from "./markers.mjs";
import {
  PAGE_SERVER, REGIONS, Rig, converse, deploy, leave, longestSilence, markersOf, perceivedBy, perceives, shareKey,
  startPageServer, timeToHear,
} from "./rig.mjs";

/** In ms. A clear frame would be decoded well within it. */
const OBSERVATION_TIME = 4000;
/** In ms. */
const NEWCOMER_LIMIT = 4000;

async function open(ctx) {
  const deployment = await deploy(ctx), rig = ctx.rig = await Rig.open(deployment, true);
  const instance = await deployment.launch("chromium", "home", "home");
  ctx.holder = await rig.speak("Holder", { instance });
  ctx.ada = await rig.speak("Ada", { region: "lyon", patches: [[exposeWorkers]] });
  ctx.firefox = await rig.speak("Firefox", { browser: "firefox", patches: [[exposeWorkers]] });
  await converse([ctx.holder, ctx.ada, ctx.firefox]);
}

async function injectClear(ctx) {
  const { rig, ada, firefox } = ctx, tap = await rig.tap();
  const impostor = await rig.speak("Impostor", { patches: [[sendClear]] });
  await perceives(tap, markersOf([impostor]));
  await impostor.do(5, ({ session }) => session.sendPacket({ chatMessage: { id: "1", message: "in the clear" } }));
  await sleep(OBSERVATION_TIME);
  for (const person of [ada, firefox]) {
    const perceived = await perceivedBy(person), played = markersOf([impostor]).filter((marker) => perceived[marker]);
    const [subscribed, chat] = await person.do(5, (client) => [
      ["camera", "microphone"].every((source) => client.remote("Impostor", source).receiver),
      document.getElementById("messages").textContent,
    ]);
    assert(subscribed && !played.length && !chat, `${person.name}: subscribed ${subscribed}, played ${played} ${chat}`);
  }
  for (const person of [impostor, tap]) await leave(ctx, person);
}

async function vanish(ctx) {
  const { rig, holder, ada, firefox } = ctx, { network } = rig.deployment;
  await shareKey([holder, ada, firefox]);
  async function cut() {
    for (const region of REGIONS) for (const way of [["home", region], [region, "home"]]) await network.cut(...way);
  }
  let newcomer, waited;
  const gap = await longestSilence(firefox, ada.tone, async () => {
    ({ person: newcomer, ms: waited } = await timeToHear(rig, "Newcomer", ada.tone, cut));
  });
  ctx.report.measure("encryption: a newcomer hears the call after the key holder has vanished", waited, "ms");
  ctx.report.measure("encryption: longest time without the tone between the others meanwhile", gap, "ms");
  assert(waited < NEWCOMER_LIMIT && gap < 1500, `the newcomer waited for ${waited} ms, and the gap was ${gap} ms`);
  await shareKey([ada, firefox, newcomer]);
  for (const person of [holder, newcomer]) await leave(ctx, person);
}

async function servePage(ctx) {
  const { rig, ada, firefox } = ctx;
  await startPageServer(rig.deployment);
  const guest = await rig.speak("Guest", { origin: PAGE_SERVER, region: "brest" });
  await converse([guest, ada, firefox]);
  await leave(ctx, guest);
}

async function crash(ctx) {
  const { rig, ada, firefox } = ctx, capture = new Capture(await rig.tap());
  await until("the eavesdropper captures frames", 10, async () => (await capture.collect()).codecs["video/VP8"] > 0);
  for (const person of [ada, firefox]) await person.do(5, () => globalThis.workers.forEach((w) => w.terminate()));
  // These senders are new, and get a transform whose worker is dead.
  for (const person of [ada, firefox]) await person.ask(5, "screen", true);
  const crashedAt = Date.now() + 500;
  for (const person of [ada, firefox]) await shows(person.view.page, "#advice", "Nothing was sent unencrypted");
  const later = (await capture.collect()).frames.filter(({ at }) => at > crashedAt + OBSERVATION_TIME);
  assert(!capture.clear.length && !capture.decoded.length && !later.length,
    `${capture.clear.length} clear frames, ${later.length} after the crash, decoded: ${capture.decoded}`);
}

export default {
  name: "encryption-faults",
  allow: { reconnects: ["Holder"] },
  cases: [
    { name: "three participants share a key", vital: true, run: open },
    { name: "frames and chat in the clear are not played", run: injectClear },
    { name: "the key holder vanishes, the others continue, and a newcomer gets the key", run: vanish },
    { name: "a guest joins through the page server", run: servePage },
    { name: "a worker that has crashed sends nothing, and the page says so", run: crash },
  ].map((step) => ({ seconds: 60, ...step })),
};
