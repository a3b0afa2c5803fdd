// Chromium without any SDK: it publishes to a room by WHIP and watches one by WHEP, in a
// region of its own, while the others use livekit-client.
import { nodes } from "../../lib/addresses.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until, within } from "../../lib/check.mjs";
import { assertHybrid } from "../../lib/keyexchange.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

const signs = {
  encoder: { rgb: [40, 40, 230], hertz: 700 },
  ada: { rgb: [220, 30, 30], hertz: 500 },
  blaise: { rgb: [30, 200, 30], hertz: 900 },
};
const seen = (rgb, name) => rgb?.every((v, i) => Math.abs(v - signs[name].rgb[i]) < 70);
const heard = (hertz, name) => Math.abs(hertz - signs[name].hertz) < 40;

/** Runs use with a way to call a client of page/http.mjs, in a page of its own. */
async function plain(ctx, name, kind, use) {
  const view = await open(ctx.browser, name, ctx.site.url, ctx.out);
  try {
    await view.page.evaluate(async (kind) => {
      window.plain = new (await import("/http.mjs"))[kind]();
    }, kind);
    await use((seconds, method, ...args) =>
      within(`${name}: ${method}`, seconds, view.page.evaluate(([m, a]) => window.plain[m](...a), [method, args])));
  } finally {
    await view.close();
  }
}

async function join(ctx) {
  for (const who of [
    { name: "ada", url: nodes.paris.ws, region: "paris" },
    { name: "blaise", url: nodes.lyon.ws, region: "lyon" },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: false });
  }
}

/** Checks the session's key exchange, and sends DELETE to another node, which passes it on. */
async function end(ctx, session, identity) {
  await assertHybrid(ctx, [{ name: identity }]);
  const elsewhere = session.replace(nodes.marseille.http, nodes.paris.http);
  assert(elsewhere !== session, `the session is not in Marseille: ${session}`);
  const res = await fetch(elsewhere, { method: "DELETE" });
  assert(res.status === 200, `DELETE ${elsewhere}: ${res.status}: ${await res.text()}`);
  await until(`the others see that ${identity} left`, 8, async () => {
    const roster = await ctx.people.ada.ask(5, "roster");
    return !roster.includes(identity) || roster;
  });
}

/** What is published by WHIP is a camera and a microphone like any other, with its layers. */
async function publish(ctx, ask) {
  const { rgb, hertz } = signs.encoder;
  const session = await ask(15, "publish", `${nodes.marseille.http}/whip/v1`, token(ctx.room, "encoder"), rgb, hertz);
  for (const person of Object.values(ctx.people)) {
    await until(`${person.name} sees the encoder`, 15, async () => {
      const got = await person.ask(5, "colour", "encoder");
      return seen(got, "encoder") || { got, received: await person.received() };
    });
    await until(`${person.name} hears the encoder`, 10, async () => {
      const got = await person.ask(5, "toneOf", "encoder", "microphone");
      return heard(got, "encoder") || { got, received: await person.received() };
    });
  }
  const { ada } = ctx.people;
  for (const [quality, height] of [["LOW", 180], ["HIGH", 360]]) {
    await ada.ask(5, "quality", "encoder", "camera", quality);
    const before = (await ada.received())["encoder/camera"].frames;
    await until(`ada gets ${height} lines when she asks for ${quality}`, 15, async () => {
      const row = (await ada.received())["encoder/camera"];
      return (row.height === height && row.frames > before + 10) || row; // 10: two seconds, by which it has switched
    });
  }
  await end(ctx, session, "encoder");
}

/** One answer for good, to an offer before anyone publishes: whoever speaks is shown and heard. */
async function watch(ctx, ask) {
  const session = await ask(15, "watch", `${nodes.marseille.http}/whep/v1`, token(ctx.room, "viewer"));
  for (const person of Object.values(ctx.people)) {
    await person.ask(10, "microphone", true);
    await person.ask(15, "paint", signs[person.name].rgb, 320, 180, { videoCodec: "vp8", simulcast: false, fps: 5 });
  }
  for (const name of ["ada", "blaise", "ada"]) {
    const person = ctx.people[name];
    await person.ask(8, "hum", signs[name].hertz);
    const t0 = Date.now();
    await until(`the viewer sees and hears ${name}, who speaks`, 15, async () => {
      const got = await ask(5, "sign");
      return (seen(got.rgb, name) && heard(got.hertz, name)) || got;
    });
    ctx.report.figure(`WHEP shows ${name} after`, `${Date.now() - t0} ms`);
    await person.ask(8, "unhum");
  }
  await end(ctx, session, "viewer");
}

/** Who is shown comes back in another page while the session of the first one has not ended. */
async function rejoin(ctx, ask) {
  await ask(15, "watch", `${nodes.marseille.http}/whep/v1?participant=encoder`, token(ctx.room, "viewer"));
  const shown = (name) =>
    until(`the viewer sees and hears the encoder with the sign of ${name}`, 15, async () => {
      const got = await ask(5, "sign");
      return (seen(got.rgb, name) && heard(got.hertz, name)) || got;
    });
  const publishAs = (page, name, then) =>
    plain(ctx, page, "Publisher", async (encoder) => {
      await encoder(15, "publish", `${nodes.paris.http}/whip/v1`, token(ctx.room, "encoder"), signs[name].rgb, signs[name].hertz);
      await shown(name);
      await then?.();
    });
  await publishAs("encoder", "encoder", () => publishAs("encoder-again", "blaise"));
}

export default [
  { name: "two join", seconds: 40, run: join, vital: true },
  { name: "a browser publishes by WHIP", seconds: 60, run: (ctx) => plain(ctx, "encoder", "Publisher", (ask) => publish(ctx, ask)) },
  { name: "a browser watches who speaks by WHEP", seconds: 90, run: (ctx) => plain(ctx, "viewer", "Viewer", (ask) => watch(ctx, ask)) },
  { name: "a WHEP viewer sees who comes back before the last session ended", seconds: 60, run: (ctx) => plain(ctx, "viewer-of-one", "Viewer", (ask) => rejoin(ctx, ask)) },
];
