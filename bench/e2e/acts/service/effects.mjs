// Background blur and the noise filter, as a second participant receives them, and the aids that use the devices.
import { readFile } from "node:fs/promises";
import path from "node:path";
import { assert, Skip, until } from "../../lib/check.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { arrive, inBackground, join, LOCAL_NAME, press, setOption, setUp } from "../../lib/pageactions.mjs";
import { countFrames, level, stageDevices } from "../../page/effects.mjs";

async function enter(ctx, browser) {
  const { tested, other, guestURL } = await setUp(ctx, browser);
  const url = new URL(guestURL);
  if (!tested.isFirefox) url.hostname = LOCAL_NAME;
  ctx.user = await arrive(ctx, tested, "user", url.href);
  if (!await ctx.user.evaluate(() => "effects" in document.body.dataset)) throw new Skip("this build lacks the libraries; run make effects");
  await ctx.user.evaluate(stageDevices);
  ctx.viewer = await join(await arrive(ctx, other, "viewer", guestURL));
  await press(ctx.user, "#backgrounds-open", "#with-background-blur");
  await join(ctx.user);
  await shows(ctx.viewer, "#grid li:not(.own)");
}

const counts = (viewer) => viewer.evaluate(() => window.frameCounts);

async function receives(viewer, kind, n) {
  const before = (await counts(viewer))[kind];
  await until(`${n} more frames are ${kind}`, 8, async () => (await counts(viewer))[kind] >= before + n || counts(viewer));
}

async function blur({ user, viewer, out, room }) {
  await viewer.evaluate(countFrames);
  await user.evaluate(() => {
    document.body.appendChild = (script) => {
      delete document.body.appendChild;
      document.body.append(Object.assign(script, { src: "/assets/libraries/missing.js" }));
    };
  });
  await press(user, "#camera");
  await shows(user, "#problems", "could not be hidden");
  await press(user, "#camera.off");
  await receives(viewer, "blurred", 30);
  await viewer.screenshot({ path: path.join(out, `${room}-blurred.png`) });
  await inBackground(user, () => receives(viewer, "changed", 20));
  await user.evaluate(() => {
    CanvasRenderingContext2D.prototype.putImageData = () => { throw new Error("broken"); };
  });
  await shows(user, "#camera.off");
  await shows(viewer, "#grid li:not(.own).blank");
  const { sharp } = await counts(viewer);
  assert(sharp === 0, `${sharp} frames were not blurred`);
  await setOption(user, "camera", "#background-none");
  await press(user, "#camera.off");
  await receives(viewer, "sharp", 3);
  await press(user, "#camera");
}

async function denoise({ user, viewer }) {
  let heard;
  const hears = async (what, expected) => {
    await until(`the viewer hears ${what}`, 5, async () => expected(heard = await viewer.evaluate(level)) || heard);
    console.log(`     ${what}: ${heard} dB`);
  };
  await press(user, "#microphone.off");
  await hears("noise", (dB) => dB > -35);
  await setOption(user, "microphone", "#denoise");
  await hears("filtered noise", (dB) => dB < -50);
  await hears("filtered noise, a second later", (dB) => dB < -50);
  await user.evaluate((bytes) => window.speak(bytes), [...await readFile(new URL("../../../../node/sip/prompts/en/joined.opus", import.meta.url))]);
  await hears("speech", (dB) => dB > -30);
  assert(await user.$eval("#denoise", (box) => box.checked), "the filter has failed");
  await press(user, "#microphone");
  await shows(user, "#notice", "Are you speaking?");
  await hears("a muted microphone", (dB) => dB < -60);
}

async function float({ user, viewer, office, out }) {
  const supported = await user.evaluate(() => "documentPictureInPicture" in window);
  if (!supported) throw new Skip("needs Chrome 116 or Firefox 151");
  await press(viewer, "#camera.off");
  await press(user, "#more", "#floating");
  await user.evaluate(() => { // browsers differ in whether such a tab counts as hidden
    Object.defineProperty(document, "visibilityState", { value: "hidden" });
    document.dispatchEvent(new Event("visibilitychange"));
  });
  await until("the floating window plays", 8, () => user.evaluate(() => {
    const video = window.documentPictureInPicture.window?.document.querySelector("video");
    if (video && !video.counting) video.counting = video.requestVideoFrameCallback(function count() { video.counting = video.requestVideoFrameCallback(count); });
    return video?.counting > 30 || video?.counting;
  }));
  if (!office.tested.isFirefox) await (await user.browserContext().pages()).at(-1).screenshot({ path: path.join(out, "floating.png") });
  await user.evaluate(() => window.documentPictureInPicture.window.document.getElementById("microphone").click());
  await shows(user, "#microphone:not(.off)");
}

export default (browser) => ({
  name: `service-effects-${browser}`,
  cases: [
    { name: "a user joins with blur chosen", seconds: 60, vital: true, run: (ctx) => enter(ctx, browser) },
    { name: "no frame is sharp while blur loads, runs in a hidden tab or fails", seconds: 90, run: blur },
    { name: "noise is filtered, speech is not, and speaking while muted gets a hint", seconds: 60, run: denoise },
    { name: "picture-in-picture keeps showing the meeting", seconds: 30, run: float },
  ],
});
