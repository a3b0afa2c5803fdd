// Codec features that matrix.mjs does not cover, through one and two peer connections.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";

const near = (got, want, by = 70) => got?.every((v, i) => Math.abs(v - want[i]) < by);

async function join(ctx) {
  for (const who of [
    { name: "pat", url: nodes.paris.ws, region: "paris" },
    { name: "lea", url: nodes.lyon.ws, region: "lyon", v0: true },
    { name: "max", url: nodes.marseille.ws, region: "marseille" },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: false });
  }
}

/** A single encoding, whose stream the offer names by its SSRC. */
async function withoutSimulcast(ctx) {
  const { pat, lea, max } = ctx.people;
  const rgb = [200, 30, 200];
  await max.ask(15, "paint", rgb, 640, 360, { videoCodec: "vp8", simulcast: false });
  try {
    for (const p of [pat, lea]) {
      await until(`${p.name} sees the colour of max by vp8`, 15, async () => {
        const row = (await p.received())["max/camera"];
        const got = await p.ask(5, "colour", "max");
        return (near(got, rgb) && row?.codec === "video/VP8") || { want: rgb, got, row, sent: await max.ask(5, "sent") };
      });
    }
  } finally {
    await max.ask(8, "unpaint");
  }
  for (const p of [pat, lea]) {
    await until(`${p.name} learns that the video is gone`, 8, async () => (await p.do(5, (c) => c.room.remoteParticipants.get("max").trackPublications.size)) === 0);
  }
}

/**
 * Sound with redundancy, from both kinds of connection to both. Chromium's statistics
 * name the codec within, so it is what was published that tells.
 */
async function red(ctx) {
  const { pat, lea, max } = ctx.people;
  for (const [from, viewers] of [[pat, [lea, max]], [lea, [pat, max]]]) {
    await from.ask(10, "microphone", true);
    for (const p of viewers) {
      await until(`${p.name} hears ${from.name} by audio/red`, 10, async () => {
        const row = (await p.received())[`${from.name}/microphone`];
        const mime = await p.do(5, (c, who) => c.room.remoteParticipants.get(who).getTrackPublication("microphone")?.mimeType, from.name);
        return (mime === "audio/red" && row?.energy > 0 && row.samples > 24_000) || { mime, row, sent: await from.ask(5, "sent") };
      });
    }
    await from.do(8, (c) => c.room.localParticipant.unpublishTrack(c.room.localParticipant.getTrackPublication("microphone").track).then(() => {}));
  }
}

/** Music keeps its two channels, from both kinds of connection to both, while voices beside it have one. */
async function stereo(ctx) {
  const { pat, lea, max } = ctx.people;
  await pat.ask(10, "microphone", true);
  try {
    for (const [from, viewers] of [[pat, [lea, max]], [lea, [pat, max]]]) {
      await from.ask(10, "music", 440);
      for (const p of viewers) {
        await until(`${p.name} hears the music of ${from.name} on the left only`, 12, async () => {
          const [left, right] = (await p.ask(5, "sidesOf", from.name)) ?? [];
          return (left > 0.05 && right < left / 20) || { left, right, row: await p.received() };
        });
      }
      await from.ask(8, "unmusic");
    }
  } finally {
    await pat.do(8, (c) => c.room.localParticipant.unpublishTrack(c.room.localParticipant.getTrackPublication("microphone").track).then(() => {}));
  }
}

/** VP9 with VP8 behind it: who knows VP8 only is sent the backup, on another node too, and nobody else is. */
async function backup(ctx) {
  const { pat, lea, max } = ctx.people;
  const rgb = [30, 200, 30];
  const vp8 = async () => (await pat.ask(5, "sent")).filter((s) => s.kind === "video" && s.codec === "video/VP8" && s.active && s.framesSent > 0).length;
  const shows = async (p, codec) => {
    await until(`${p.name} sees pat by ${codec}`, 15, async () => {
      const row = (await p.received())["pat/camera"];
      const got = await p.ask(5, "colour", "pat");
      return (near(got, rgb) && row?.codec === codec) || { got, row, sent: await pat.ask(5, "sent") };
    });
  };
  await pat.ask(15, "paint", rgb, 640, 360, { videoCodec: "vp9", backupCodec: { codec: "vp8" }, backupCodecPolicy: 1 });
  try {
    for (const p of [lea, max]) await shows(p, "video/VP9");
    assert((await vp8()) === 0, "pat sends the backup before anyone needs it");
    const old = await Person.enter(ctx, ctx.room, { name: "old", url: nodes.lyon.ws, region: "lyon" }, { publish: false, only: "video/VP8" });
    try {
      await shows(old, "video/VP8");
      for (const p of [lea, max]) await shows(p, "video/VP9");
    } finally {
      await old.ask(8, "leave").catch(() => {});
      await old.close();
    }
    await until("pat sends the backup no more once nobody needs it", 15, async () => (await vp8()) === 0 || (await pat.ask(5, "sent")));
  } finally {
    await pat.ask(8, "unpaint");
  }
}

export default [
  { name: "three join", seconds: 40, run: join, vital: true },
  { name: "VP8 without simulcast", seconds: 40, run: withoutSimulcast },
  { name: "a backup codec, for who needs it while they do", seconds: 60, run: backup },
  { name: "audio with redundancy", seconds: 40, run: red },
  { name: "music in stereo", seconds: 60, run: stereo },
];
