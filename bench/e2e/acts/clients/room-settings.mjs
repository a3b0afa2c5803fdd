// Settings that change what the SDK does: room.enabled_codecs and room.auto_create.
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

async function start(ctx) {
  const room = { auto_create: false, enabled_codecs: ["audio/opus", "video/vp8"] };
  const deployment = await Deployment.start(ctx, { regions: ["paris"], settings: () => ({ room }) });
  ctx.deployment = deployment;
  // Until the node has elected itself, it answers 503.
  await until("an unknown room gets 404", 10, async () => {
    const { status } = await fetch(`${deployment.nodes.paris.http}/rtc/validate?access_token=${token("unknown", "eve", {}, deployment.key)}`);
    return status === 404 || status;
  });
}

async function unknownRoom(ctx) {
  const { key, nodes } = ctx.deployment;
  const eve = await Person.open(ctx, { name: "eve", url: nodes.paris.ws });
  ctx.undo.push(() => eve.close());
  const connect = (_, url, jwt) => new window.LivekitClient.Room().connect(url, jwt).then(() => "connected", (err) => `${err.reasonName}: ${err.message}`);
  const outcome = await eve.do(10, connect, nodes.paris.ws, token("unknown", "eve", {}, key));
  assert(outcome.includes("requested room does not exist"), `the SDK reports: ${outcome}`);
}

async function fallback(ctx) {
  const { key, nodes } = ctx.deployment;
  const created = await fetch(`${nodes.paris.http}/twirp/livekit.RoomService/CreateRoom`, {
    method: "POST",
    headers: { "Content-Type": "application/json", Authorization: `Bearer ${token(ctx.room, "backend", { grants: { roomCreate: true } }, key)}` },
    body: JSON.stringify({ name: ctx.room }),
  });
  assert(created.ok, `CreateRoom: ${created.status} ${await created.text()}`);
  for (const [name, v0] of [["pat", false], ["lea", true]]) {
    ctx.people[name] = await Person.enter({ ...ctx, key }, ctx.room, { name, url: nodes.paris.ws, region: "paris", v0 }, { publish: false });
  }
  const { pat, lea } = ctx.people;
  for (const [from, viewer] of [[pat, lea], [lea, pat]]) {
    await from.ask(15, "paint", [200, 30, 200], 320, 180, { videoCodec: "vp9" });
    await from.ask(10, "microphone", true);
    await until(`${viewer.name} decodes VP8 and hears Opus from ${from.name}`, 15, async () => {
      const all = await viewer.received();
      const video = all[`${from.name}/camera`];
      return (video?.codec === "video/VP8" && video.frames > 10 && all[`${from.name}/microphone`]?.energy > 0) || all;
    });
  }
}

export default [
  { name: "a node starts with only VP8 and Opus, and without auto_create", seconds: 35, vital: true, run: start },
  { name: "the SDK reports an unknown room", seconds: 20, run: unknownRoom },
  { name: "a publisher that asks for VP9 sends VP8", seconds: 60, run: fallback },
];
