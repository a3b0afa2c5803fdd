// A guest's whole journey with Orca and real key presses. The act checks what Orca says, and keeps it as speech.txt.
import { execFile, spawnSync } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { open } from "../../lib/browser.mjs";
import { address } from "../../lib/chat.mjs";
import { assert, until } from "../../lib/check.mjs";
import { startDisplay } from "../../lib/display.mjs";
import { openOffice, say, shows } from "../../lib/meetingservice.mjs";
import { need, start } from "../../lib/program.mjs";
import { installDevices } from "../../page/devices.mjs";

const TAB_LIMIT = 40;

/** Starts a desktop of its own, whose speech goes nowhere. */
async function startOrca(ctx) {
  for (const program of ["orca", "xdotool"]) need(program);
  // Orca refuses to start beside another one, even one that an earlier act has killed and that is not yet reaped.
  await until("no other Orca runs", 5, () => spawnSync("pgrep", ["-x", "orca"]).status !== 0);
  const home = await mkdtemp(path.join(os.tmpdir(), "maille-orca-"));
  ctx.undo.push(() => rm(home, { recursive: true, force: true, maxRetries: 3 }));
  await mkdir(`${home}/.config/speech-dispatcher`, { recursive: true });
  await writeFile(`${home}/.config/speech-dispatcher/speechd.conf`, 'AudioOutputMethod "libao"\n');
  await writeFile(`${home}/.libao`, "default_driver=null\n");
  // Orca would read a new page aloud. Any key stops that, and moves the focus to whatever it happened to be reading.
  const settings = { general: { sayAllOnLoad: false }, profiles: { default: {} }, pronunciations: {}, keybindings: {} };
  await mkdir(`${home}/.local/share/orca`, { recursive: true });
  await writeFile(`${home}/.local/share/orca/user-settings.conf`, JSON.stringify(settings));
  const env = { ...process.env, HOME: home, XDG_RUNTIME_DIR: home, ACCESSIBILITY_ENABLED: "1" };
  async function serve(program, args, ready) {
    const child = start(ctx, program, program, args, env);
    ctx.undo.push(async () => [child.stdout, child.stderr].forEach((pipe) => pipe.destroy())); // its helpers hold them open
    await until(`${program} starts`, 5, () => ready.test(child.printed) || child.printed);
    return Object.assign(child, { address: child.printed.match(ready)[0] });
  }
  env.DISPLAY = await startDisplay(ctx, 1100, 800);
  env.DBUS_SESSION_BUS_ADDRESS = (await serve("dbus-daemon", ["--session", "--nofork", "--print-address", `--address=unix:path=${home}/bus`], /unix:\S+/)).address;
  // Orca buffers its log unless that is a terminal.
  const orca = await serve("script", ["-qc", "exec setpriv --pdeathsig KILL orca --debug-file /dev/tty", "/dev/null"], /SPEECH OUTPUT/);
  const utterances = () => [...orca.printed.matchAll(/SPEECH OUTPUT: '(.*?)' ?(?:\{|voice=)/g)];
  return {
    env,
    speech: () => utterances().map(([, text]) => text.trim()).join("\n"),
    // Orca may say nothing more about a page that is still empty, but it logs the end of every event.
    handledLoad: () => /Finished loading.*\^{5} PROCESS OBJECT EVENT/s.test(orca.printed),
  };
}

async function run(ctx) {
  const { env, speech, handledLoad } = await startOrca(ctx);
  const office = await openOffice(ctx, { access: "waiting_room", chromiumFlags: ["--force-renderer-accessibility"] }), { out } = office.deployment;
  ctx.undo.push(() => writeFile(path.join(out, "speech.txt"), speech()));
  const { view: { page: host } } = await office.enter("Chair", { link: office.meeting.host, prepare: installDevices });
  // If a field has the focus by the time Orca handles a new document, Orca moves there without announcing it. Orca lags
  // by seconds while a browser starts, so the request that brings up the form waits for it.
  let showForm;
  const caughtUp = new Promise((resolve) => { showForm = resolve; });
  const beforeLoad = (page) => page.route("**/open", (route) => caughtUp.then(() => route.continue()), { times: 1 });
  const browser = await office.deployment.launch("chromium", "guest", "home", { env, headless: false });
  const view = await open(browser, "guest", office.guestURL, out, { viewport: null, beforeLoad });
  ctx.guests.push({ view });
  const xdotool = (...args) => promisify(execFile)("xdotool", args, { env }), key = (name) => () => xdotool("key", name);
  async function says(pattern, action) {
    const from = speech().length;
    await action();
    await until(`Orca says ${pattern}`, 3, () => pattern.test(speech().slice(from)) || speech().slice(from));
  }
  const focused = () => view.page.evaluate(() => document.activeElement.id);
  async function tabTo(id) {
    for (let i = 0; await focused() !== id; i++) {
      assert(i < TAB_LIMIT, `the Tab key does not reach #${id}`);
      await says(/tab\n./, key("Tab"));
    }
  }
  const hostClicks = (...buttons) => async () => {
    for (const button of buttons) await host.click(button);
  };

  await xdotool("search", "--sync", "--onlyvisible", "--name", "maille", "windowfocus");
  await until("Orca has handled the page load", 3, () => handledLoad() || speech());
  await says(/Your name/, showForm);
  await shows(view.page, "#mirror");
  await says(/Camera (switch|toggle).* (on|pressed|checked)/, key("shift+Tab"));
  await says(/\boff|not (checked|pressed)/, key("space"));
  await says(/Microphone (switch|toggle)/, key("shift+Tab"));
  await says(/Focus mode/, () => tabTo("name"));
  await xdotool("type", "Guest");
  await says(/I am in the meeting room check box/, () => tabTo("with-companion"));
  await says(/Join push button/, key("shift+Tab"));
  await says(/when a host admits you/, key("Return"));
  await says(/You are in the meeting/, hostClicks("#waiting-open", "#waiting-list .admit"));
  await says(/Mute microphone/, () => tabTo("microphone"));
  await says(/Microphone muted/, key("space"));
  await says(/Microphone on/, key("ctrl+d"));
  await says(/Camera on/, key("ctrl+e"));
  await says(/Camera off/, key("ctrl+e"));
  await says(/Your hand is raised/, key("ctrl+shift+h"));
  await says(/Hand lowered/, key("ctrl+shift+h"));
  await says(/A host muted you/, hostClicks("#mute-all"));
  await says(/Welcome/, () => say(host, "Welcome"));
  await says(/Message to everyone entry/, key("ctrl+shift+m"));
  await says(/Chair: Next item/, () => say(host, "Next item"));
  await says(/Chair, privately: Your turn/, () => address(host, "Guest").then(() => say(host, "Your turn")));
  await says(/To combo box.*Everyone/s, key("shift+Tab"));
  await says(/Private message to the hosts/, key("Down"));
  await says(/Private message to the hosts entry/, () => tabTo("text"));
  await says(/Chat panel closed/, key("Escape"));
  assert(await focused() === "chat-toggle", "the focus did not return to the chat's button");
  await says(/is sharing a screen/, hostClicks("#screen"));
  await hostClicks("#screen")();
  await says(/being recorded/, hostClicks("#host-toggle", "#record"));
  await says(/recording has stopped/, hostClicks("#record"));
  await says(/More/, () => tabTo("more"));
  await says(/push button/, key("Return"));
  await says(/I am in the meeting room/, () => tabTo("companion-toggle"));
  await says(/no microphone or audio on this device/, key("Return"));
  await says(/Connection lost/, () => office.setOffline("home", true));
  await says(/Reconnected/, () => office.setOffline("home", false));
  await says(/Leave/, () => tabTo("leave"));
  await says(/You left/, key("Return"));
  for (const notice of ["Microphone muted.", "Camera on.", "Hand lowered."]) {
    const count = speech().split(notice).length - 1;
    assert(count === 1, `Orca said "${notice}" ${count} times`);
  }
}

export default { name: "page-screen-reader", allow: { reconnects: ["guest"] }, cases: [{ name: "Orca announces every step of a guest's meeting", seconds: 60, run }] };
