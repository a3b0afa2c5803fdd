// Features that livekit-client enables only if the server announces a recent protocol or version, and the AV1 layers
// that depend on what the client negotiates.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

const green = [30, 200, 30];

async function join(ctx) {
  for (const who of [
    { name: "ada", url: nodes.paris.ws, region: "paris" },
    { name: "blaise", url: nodes.lyon.ws, region: "lyon", v0: true },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: false });
  }
}

/** Waits until the subscriber has decoded several frames of the track in this codec and width. */
async function decodes(subscriber, publisher, sid, codec, width) {
  let first;
  await until(`${subscriber.name} decodes ${codec}, ${width} pixels wide`, 15, async () => {
    const row = (await subscriber.received())[`${publisher.name}/camera`];
    const matches = row?.sid === sid && row.codec === `video/${codec.toUpperCase()}` && row.width === width;
    first = matches ? (first ?? row.frames) : undefined;
    return (matches && row.frames >= first + 3) || { row, sent: await publisher.ask(5, "sent") };
  });
}

async function negotiatedChannels(ctx) {
  const { ada, blaise } = ctx.people;
  const channels = await ada.do(5, (c) => c.room.engine.dataChannelsInfo().map((d) => `${d.id} ${d.label}`).sort().join());
  assert(channels === "100 _reliable,101 _lossy,102 _data_track", `data channels: ${channels}`);
  for (const [from, to] of [[ada, blaise], [blaise, ada]]) {
    for (const reliable of [true, false]) {
      const text = reliable ? "reliable" : "lossy";
      await from.ask(8, "publishData", text, { reliable });
      await until(`${to.name} receives ${text} data`, 8, async () => (await to.seen({ type: "data", text })).length === 1);
    }
  }
}

async function recycledMLines(ctx) {
  const { ada, blaise } = ctx.people;
  const counts = [];
  for (let i = 0; i < 3; i++) {
    const { sid } = await ada.ask(15, "paint", green, 160, 90, { simulcast: false });
    await decodes(blaise, ada, sid, "vp8", 160);
    counts.push(await ada.do(5, (c) => c.room.engine.pcManager.publisher.getLocalDescription().sdp.match(/^m=/gm).length));
    await ada.ask(8, "unpaint");
    // This exchange contains the rejected m-line without its transceiver.
    await ada.do(8, (c) => c.room.engine.negotiate());
  }
  assert(new Set(counts).size === 1, `the offers have ${counts} m-lines`);
}

/** The subscriber, which has a single peer connection, switches between the layers of a track in both directions. */
const layers = (videoCodec, scalabilityMode, encodings) => async (ctx) => {
  const { ada, blaise } = ctx.people;
  const options = { videoCodec, scalabilityMode, simulcast: true, degradationPreference: "maintain-resolution" };
  const { sid } = await blaise.ask(15, "paint", green, 640, 360, options);
  try {
    await decodes(ada, blaise, sid, videoCodec, 640);
    const sent = await blaise.ask(5, "sent");
    assert(sent.length === encodings, `want ${encodings} encodings: ${JSON.stringify(sent)}`);
    for (const [quality, width] of [["LOW", 320], ["HIGH", 640]]) {
      await ada.ask(5, "quality", "blaise", "camera", quality);
      await decodes(ada, blaise, sid, videoCodec, width);
    }
  } finally {
    await blaise.ask(8, "unpaint");
  }
};

async function withoutDescriptor(ctx) {
  const { blaise } = ctx.people;
  const cleo = await Person.open(ctx, { name: "cleo", url: nodes.paris.ws, region: "paris" });
  ctx.people.cleo = cleo;
  // The SDK needs this method to negotiate the extension.
  await cleo.do(5, () => delete globalThis.RTCRtpTransceiver.prototype.setHeaderExtensionsToNegotiate);
  const options = { videoCodec: "av1", scalabilityMode: "L1T3", simulcast: false, degradationPreference: "maintain-resolution" };
  const { sid } = await blaise.ask(15, "paint", green, 320, 180, options);
  await cleo.join(token(ctx.room, cleo.name), { publish: false });
  await decodes(cleo, blaise, sid, "vp8", 320);
}

export default [
  { name: "two participants join", seconds: 40, run: join, vital: true },
  { name: "negotiated data channels", seconds: 30, run: negotiatedChannels },
  { name: "the m-lines of unpublished tracks are recycled", seconds: 60, run: recycledMLines },
  { name: "VP9 simulcast", seconds: 60, run: layers("vp9", "L1T3", 2) },
  { name: "AV1 simulcast", seconds: 60, run: layers("av1", "L1T3", 2) },
  { name: "AV1 SVC with the dependency descriptor", seconds: 60, run: layers("av1", "L2T3_KEY", 1) },
  { name: "the backup codec without the dependency descriptor", seconds: 60, run: withoutDescriptor },
];
