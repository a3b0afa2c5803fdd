// Chromium with PulseAudio devices that are plugged in and pulled out. The test listens to the devices themselves,
// because an audio element can report a speaker on which it does not play.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { startAudioServer } from "../../lib/audioserver.mjs";
import { open } from "../../lib/browser.mjs";
import { until } from "../../lib/check.mjs";
import { openOffice, shows } from "../../lib/meetingservice.mjs";
import { installDevices } from "../../page/devices.mjs";

const AUDIBLE = 500; // of 32,767

async function run(ctx) {
  const env = { ...process.env, ...await startAudioServer(ctx) };
  const shell = async (line) => (await promisify(execFile)("sh", ["-c", line], { env, encoding: "buffer" })).stdout;
  async function plug(name) {
    const modules = await shell(`pactl load-module module-null-sink sink_name=${name} norewinds=1 sink_properties=device.description=${name} &&
      pactl load-module module-remap-source master=null.monitor source_name=${name}Mic source_properties=device.description=${name}Mic`);
    return () => shell(String(modules).replace(/\d+/g, "pactl unload-module $&"));
  }
  async function plays(name) {
    const bytes = await shell(`parec -d ${name}.monitor --format=s16le --latency-msec=50 | head -c 96000`);
    return new Int16Array(Uint8Array.from(bytes).buffer).some((sample) => sample > AUDIBLE);
  }
  await plug("Laptop");
  const unplug = await plug("Headset");
  await shell("pactl set-default-sink Laptop && pactl set-default-source LaptopMic");

  const office = await openOffice(ctx), speaker = await office.enter("speaker", { prepare: installDevices });
  await speaker.ask(5, "microphone", true);
  const browser = await office.deployment.launch("chromium", "listener", "home", { env, realDevices: true, ignoreDefaultArgs: ["--mute-audio"] });
  const view = await open(browser, "listener", office.guestURL, office.deployment.out), { page } = view;
  ctx.guests.push({ view });
  // Without udev, Chromium learns of a change only when it lists the devices.
  await page.evaluate(() => setInterval(() => navigator.mediaDevices.enumerateDevices(), 500));
  await page.click("#devices-choose");
  await page.selectOption("#speaker-choice", { label: "Headset" });
  await page.selectOption("#microphone-choice", { label: "HeadsetMic" });
  await page.fill("#name", "listener");
  await page.click("#go");

  const uses = (device, silent) => until(`the meeting plays on the ${device} and records from it`, 3, async () => {
    const recorded = String(await shell("pactl list short sources")).match(/\w+Mic(?=.*RUNNING)/g)?.join();
    const seen = { recorded, plays: await plays(device), leaks: silent && await plays(silent) };
    return (recorded === `${device}Mic` && seen.plays && !seen.leaks) || seen;
  });
  await uses("Headset", "Laptop");
  await unplug();
  await shows(page, "#notice", "Your microphone is now");
  await shows(page, "#notice", "Audio now plays on");
  await uses("Laptop");
  // PulseAudio has moved the headset's idle stream to the laptop, and Chromium would reuse it for a few seconds.
  await until("Chromium closes its idle streams", 3, async () => !String(await shell("pactl list sink-inputs")).includes("Corked: yes"));
  await plug("Headset");
  await uses("Headset", "Laptop");
  await shows(speaker.view.page, "#grid li:not(.muted)", "listener");
}

export default { name: "page-headset", cases: [{ name: "the chosen headset is used, and the laptop while it is unplugged", seconds: 40, run }] };
