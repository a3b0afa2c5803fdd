// One meeting through joins, layer switches, a removal, groups and a killed node, while an eavesdropper captures what
// the nodes forward. The control is the same meeting without encryption.
import { readFile, readdir } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { address, chatText, fetchFile, reads, sendFile } from "../../lib/chat.mjs";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { say, shows } from "../../lib/meetingservice.mjs";
import { Capture } from "./capture.mjs";
import { hideCodecs, misroute } from "./markers.mjs";
import { Rig, converse, deploy, identityOf, keysOf, leave, markersOf, perceives, shareKey } from "./rig.mjs";

const SECRET = "the-marker-of-the-chat";
/** In ms after the host's request. The signalling takes about 60, and the rest allows for a busy machine. */
const REMOVAL_LIMIT = 700;

async function chat(people, text) {
  await say(people[0].view.page, `${SECRET} ${text}`);
  await all(people.map((person) => until(`${person.name} reads "${text}"`, 5, () =>
    person.do(5, (_, wanted) => document.getElementById("messages").textContent.includes(wanted), text))));
}

/** Waits until everyone hears and sees the others, and the eavesdropper has frames of this stage too. */
async function works({ rig, capture }, people, text) {
  await converse(people);
  await chat(people, text);
  const since = Date.now();
  await until("the eavesdropper captures audio and video", 10, async () => {
    const recent = (await capture.collect()).frames.filter(({ at }) => at > since);
    return ["audio", "video"].every((kind) => recent.some(({ mimeType }) => mimeType.startsWith(kind)));
  });
  return rig.encrypted ? shareKey([...people, capture.tap]) : "";
}

const join = (encrypted) => async (ctx) => {
  const rig = await Rig.open(await deploy(ctx), encrypted);
  const ada = await rig.speak("Ada", { region: "lyon" }), capture = new Capture(await rig.tap());
  const firefox = await rig.speak("Firefox", { region: "brest", browser: "firefox" });
  const ben = await rig.speak("Ben", { region: "lyon", patches: [[hideCodecs, ["video/VP9"]]] });
  Object.assign(ctx, { rig, capture, ada, firefox, ben });
  ctx.code = await works(ctx, [ada, firefox, ben], "at the start");
  await chat([firefox, ada, ben], "from Firefox");
  if (encrypted) assert((await keysOf(firefox)).postQuantum, "the meeting is not post-quantum; run make effects");
};

/** Returns the chat's files on the nodes' disks. */
async function storedFiles({ deployment }) {
  const entries = await readdir(deployment.dir, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile() && entry.parentPath.includes("/attachments"));
  return Promise.all(files.map(({ parentPath, name }) => readFile(path.join(parentPath, name))));
}

/** The eavesdropper has the meeting's key, and gets the private packets as a node would have them. */
async function confide({ rig, capture, ada, ben, firefox }) {
  const text = `${SECRET} in private`, file = { name: `${SECRET}.txt`, content: `${SECRET} in a file`, repeat: 999 };
  for (const [sender, reader] of [[ada, firefox], [firefox, ben]]) {
    await address(sender.view.page, reader.name);
    await sender.do(5, misroute, await identityOf(capture.tap));
    await sendFile(sender.view.page, { ...file, name: sender.name + file.name }, text);
    await reads(reader.view.page, text);
    const saved = await fetchFile(reader.view.page, sender.name + file.name);
    assert(saved.start.startsWith(file.content), `${reader.name} cannot read the file`);
    await address(sender.view.page, "Everyone");
    await sender.view.page.evaluate(() => document.getElementById("chat-close").click());
  }
  const outcome = () => capture.tap.do(5, ({ session }) => session.report().unreadableMessages);
  if (rig.encrypted) await until("the eavesdropper fails to open both", 5, async () => await outcome() === 2);
  const { key } = await ben.do(5, () => globalThis.maille.call.state.chat.messages.at(-1).file);
  const leaks = [(await chatText(capture.tap.view.page)).includes(text), (await capture.collect()).text.includes(key)];
  assert(leaks.every((leak) => leak !== rig.encrypted), `the eavesdropper has the text and the file's key: ${leaks}`);
  assert(!(await chatText(ben.view.page)).includes(`Ada${file.name}`), "Ben has a message that is for Firefox");
  const stored = await storedFiles(rig);
  assert(stored.length >= 2 && stored.every((bytes) => !bytes.includes(SECRET)), "a node stores a file in the clear");
}

async function switchLayers({ ada, ben, firefox }) {
  for (const [viewer, { name }] of [[ben, ada], [ada, ben], [firefox, ada], [firefox, ben]]) {
    for (const [level, isReached] of [["LOW", (height) => height < 270], ["HIGH", (height) => height > 270]]) {
      await viewer.ask(5, "quality", name, "camera", level);
      await until(`${viewer.name} gets the layer ${level} of ${name}`, 10, async () =>
        isReached(await viewer.do(5, (client, from) => client.remote(from, "camera").element.videoHeight, name)));
      await perceives(viewer, [`${name} camera`]);
    }
    await viewer.ask(5, "quality", name, "camera", "LOW");
  }
}

async function remove(ctx) {
  const { rig, capture, ada, ben, firefox } = ctx;
  await ada.ask(5, "screen", true);
  await perceives(firefox, ["Ada screen"]);
  const eve = await rig.enter("Eve");
  await perceives(eve, ["Ada screen", ...[ada, ben, firefox].map(({ tone }) => tone)]);
  assert(!await eve.view.page.textContent("#messages"), "a newcomer reads earlier messages");
  await ada.ask(5, "screen", false);
  // Every page now redraws its stage. On two cores, that must not count towards the time of the removal.
  await converse([ada, firefox, ben]);
  await rig.post("lower", { all: true }); // the first request fetches the host's pass
  const identity = await identityOf(eve), removedAt = Date.now();
  await rig.post("remove", { identity });
  await shows(eve.view.page, "#outcome");
  await leave(ctx, eve);
  await sleep(2 * REMOVAL_LIMIT);
  const code = await works(ctx, [ada, firefox, ben], "after the removal");
  if (!rig.encrypted) return;
  assert(code === ctx.code, "the code has changed, although the list is the same again");
  // A redundant block repeats audio from before.
  const known = new Set(capture.frames.filter(({ at }) => at < removedAt).map(({ tags }) => tags.at(-1)));
  const last = capture.frames.findLast(({ tags }) => known.has(tags.at(-1))).at - removedAt;
  ctx.report.measure("encryption: last frame under a removed participant's key, after the request", last, "ms");
  assert(last < REMOVAL_LIMIT, `the removed participant's key was used for ${last} ms`);
}

async function shareAudio(ctx) {
  const { rig, ben, firefox } = ctx;
  for (const person of [ben, firefox]) {
    await person.do(5, ({ session }) => {
      session.subscriptions.connected({ sharedAudio: true, fullRoster: true }); // as in a crowd
      session.send(...session.subscriptions.hear(session.roster.remoteTracks()));
    });
  }
  for (const name of ["Cleo", "Dan"]) {
    const speaker = await rig.enter(name);
    await speaker.ask(5, "microphone", true);
    for (const person of [ben, firefox]) {
      await perceives(person, [speaker.tone]);
      const own = await person.do(5, (client, from) => Boolean(client.remote(from, "microphone").receiver), name);
      assert(!own, `${person.name} hears ${name} on a stream that is not shared`);
    }
    await leave(ctx, speaker);
  }
}

async function split(ctx) {
  const { rig, capture, ada, ben, firefox } = ctx, movers = [ada, firefox, capture.tap];
  const members = await all(movers.map(identityOf));
  const arrive = (inGroup) => all(movers.map((person) => until(`${person.name} has moved`, 10, () =>
    person.do(5, ({ session, connected }, wanted) =>
      connected() && session.report().name.includes("-group-") === wanted, inGroup))));
  await rig.post("groups/open", { groups: [{ name: "A", members }] });
  await arrive(true);
  const code = await works(ctx, [firefox, ada], "in the group");
  if (rig.encrypted) assert(code !== ctx.code && code !== await shareKey([ben]), "the group has the main room's code");
  await rig.post("groups/close", {});
  await arrive(false);
  await works(ctx, [ada, firefox, ben], "after the groups");
}

const kill = (region) => async (ctx) => {
  const { rig, ada, ben, firefox } = ctx;
  await rig.deployment.crash(region);
  for (const person of [ada, ben, firefox]) {
    await until(`${person.name} is on another node`, 15, () =>
      person.do(5, (client, lost) => client.connected() && client.session.roster.self.region !== lost, region));
  }
  await works(ctx, [ben, ada, firefox], `without ${region}`);
  await rig.deployment.restart(region);
};

async function judge(ctx) {
  const { rig, ada, ben, firefox } = ctx, capture = await ctx.capture.collect();
  const { frames, clear, codecs, decoded } = capture, readable = capture.text.includes(SECRET);
  ctx.report.figure(`encryption: captured ${rig.encrypted ? "with it" : "in the control"}`,
    `${JSON.stringify(codecs)}; ${clear.length} of ${frames.length} frames clear; ${decoded.length} markers decoded`);
  for (const codec of ["audio/red", "video/VP8", "video/VP9", "video/AV1"]) assert(codecs[codec] > 0, `no ${codec}`);
  if (!rig.encrypted) {
    const missing = markersOf([ada, ben, firefox]).filter((marker) => !decoded.includes(String(marker)));
    return assert(readable && !missing.length && clear.length > 0.9 * frames.length, `the control lacks ${missing}`);
  }
  assert(!readable, "the nodes have forwarded the chat in the clear");
  assert(!clear.length, `clear frames: ${JSON.stringify(clear.slice(0, 5))}`);
  return assert(!decoded.length, `the eavesdropper has decoded ${decoded}`);
}

export default [true, false].map((encrypted) => ({
  name: encrypted ? "encryption-meeting" : "encryption-control",
  allow: { reconnects: ["Ada", "Ben", "Firefox", "Tap"] },
  cases: [
    { name: "Chromium and Firefox hear, see and read each other on three nodes", vital: true, run: join(encrypted) },
    { name: "a private message and its file are for their reader alone", run: confide },
    { name: "layers switch in VP9 and AV1", run: switchLayers },
    { name: "two speakers are heard on shared streams", run: shareAudio },
    { name: "a newcomer sees a still slide, and their removal changes the key", run: remove },
    { name: "a group has its own key", run: split },
    { name: "the node of two Chromium pages is killed", run: kill("lyon") },
    { name: "the node of Firefox is killed", run: kill("brest") },
    { name: encrypted ? "nothing that was forwarded is readable" : "all that was forwarded is readable", run: judge },
  ].map((step) => ({ seconds: 60, ...step })),
}));
