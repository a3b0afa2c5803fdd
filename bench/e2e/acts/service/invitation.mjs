// A meeting from its invitation to its attendance list. The host uses the browser under test.
import { deepStrictEqual as equal } from "node:assert";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import ICAL from "ical.js";
import { assert, until } from "../../lib/check.mjs";
import { say, shows } from "../../lib/meetingservice.mjs";
import { arrive, download, fillIn, join, press, setUp } from "../../lib/pageactions.mjs";
import { visit } from "../../lib/visit.mjs";

const YEAR = new Date().getFullYear() + 1;
/** With summer time in either hemisphere, without any, and with changes that follow no yearly rule. */
const ZONES = ["Europe/Paris", "America/Miquelon", "Pacific/Auckland", "Indian/Reunion", "Africa/Cairo"];

async function invite(ctx, browser) {
  const { tested, hostURL, guestURL, meeting } = await setUp(ctx, browser, "waiting_room");
  const host = ctx.host = await arrive(ctx, tested, "host", `${hostURL.toUpperCase()}).`);
  await press(host, "#open-settings", "[name=attendance]", "#save");
  await shows(host, ".toast", "aved");
  await host.$eval("#schedule-start", (input, year) => {
    input.value = `${year}-03-01T10:00`;
    input.dispatchEvent(new Event("input"));
  }, YEAR);
  await press(host, "#save");
  await shows(host, "#calendar-file");
  for (const zone of ZONES) {
    const schedule = { start: `${YEAR}-03-01T10:00`, zone, minutes: 45, repeat: "weekly", until: `${YEAR}-12-27` };
    await host.evaluate((url, body) => fetch(url, { method: "PATCH", body }).then(() => {}), `/m/api/meetings/${meeting.guest.split("/")[2]}`, JSON.stringify({ schedule }));
    const event = new ICAL.Event(new ICAL.Component(ICAL.parse(await download(host, "#calendar-file"))).getFirstSubcomponent("vevent")), times = [];
    for (let each = event.iterator(), time; (time = each.next());) times.push(new Date(1000 * time.toUnixTime()).toLocaleTimeString("sv", { timeZone: zone }));
    equal([zone, times, event.duration.toSeconds(), event.location], [zone, Array(44).fill("10:00:00"), 2700, guestURL]);
    assert(/\+33 1 99 00 12 34\nPIN: \d{12}#/.test(event.description), event.description);
  }
  await press(host, "#enter");
}

async function testConnection({ host, office: { deployment: { network } } }) {
  const firewall = (rules) => {
    const [program, ...args] = network.sites.home.command("nft", rules);
    return promisify(execFile)(program, args);
  };
  const expect = async (result) => {
    await press(host, "#test-connection");
    await shows(host, "#test-result[data-result]");
    const [got, report] = await host.evaluate(() => [document.getElementById("test-result").dataset.result, document.getElementById("test-report").textContent]);
    await press(host, "dialog[open] .primary");
    assert(got.startsWith(result) && report.includes(`${network.sites.paris.ipv4} 7882/udp`), `${got} instead of ${result}:\n${report}`);
  };
  await expect("good");
  await firewall("add table inet work; add chain inet work in { type filter hook input priority 0; }; add rule inet work in udp sport 7882 drop");
  try {
    await expect("fair relayed");
    await firewall("add rule inet work in tcp sport 7881 drop");
    await expect("failed media");
  } finally {
    await firewall("delete table inet work");
  }
}

const played = (page, notes) => until(`the notes are ${notes}`, 5, () => page.evaluate((notes) => window.notes.join() === notes || window.notes, notes));
const reads = (page, texts) => until(`the chat has ${texts}`, 5, async () => {
  const shown = await page.$$eval("#messages .body", (rows) => rows.map((row) => row.textContent).join());
  return shown === texts || shown;
});

async function reload(page, name) {
  await page.reload();
  await join(await fillIn(page, name));
}

async function knock(ctx) {
  const { host, office: { other, guestURL } } = ctx;
  await join(await fillIn(host, "host"));
  await say(host, "early");
  const guest = ctx.guest = await arrive(ctx, other, "=guest", `${guestURL}/`);
  await shows(guest, "#join-notice", "attendance list");
  await press(guest, "#go");
  await played(host, "392,392");
  await press(host, "#waiting-open", "#waiting-list .admit");
  await played(guest, "523,784");
  await press(guest, "#hand");
  await played(host, "392,392,659,880");
}

async function chat({ host, guest }) {
  await press(guest, "#more", "#devices-open", "#cues", "#devices-close");
  await say(host, "question");
  await reads(guest, "question");
  await say(guest, "answer");
  await played(host, "392,392,659,880,988");
  await reload(host, "host");
  await reads(host, "early,question,answer");
  await played(guest, "523,784");
  await reload(guest, "=guest");
  await reads(guest, "question,answer");
  await press(host, "#host-toggle", "#chat-history");
  await reload(guest, "=guest");
  await reads(guest, "early,question,answer");
  await host.keyboard.press("Escape");
}

async function afterwards(ctx) {
  const { host, guest } = ctx;
  await press(guest, "#microphone.off");
  await press(host, "#host-toggle", "#record");
  await shows(guest, "#recording", "recorded");
  const playedFor = () => host.$eval("#sounds audio", (audio) => audio.currentTime).catch(() => 0), start = await playedFor();
  await until("there is audio to record", 5, async () => await playedFor() > start + 3);
  await press(host, "#end", "#confirm-yes", "#open-recordings", ".new-link summary", "[data-file=recording] input", ".share");
  await shows(host, ".share-link");
  const list = await download(host, "#attendance-file");
  assert(/"Former names"\r\n"host","Host",.*"\d+",""\r\n"'=guest",.*"\d+",""\r\n$/.test(list), list);
  const reader = await visit(ctx, ctx.office.tested, "reader", `${await host.$eval(".share-link input", (input) => input.value)}.`);
  await press(reader, ".play");
  await until("the shared recording plays", 5, () => reader.$eval(".player video", (video) => video.currentTime > 0));
  await host.bringToFront();
  await press(host, ".unshare", "#confirm-yes");
  await shows(host, "#recordings:not(:has(.share-link))");
  await reader.reload();
  await shows(reader, "#outcome[data-reason=not_found]");
}

export default (browser) => ({
  name: `service-invitation-${browser}`, allow: { tcp: ["host"], reconnects: ["host", "=guest"] },
  cases: [
    { name: "a mangled link opens, and a series keeps its local time", seconds: 60, vital: true, run: (ctx) => invite(ctx, browser) },
    { name: "the connection test names what a firewall blocks", seconds: 90, run: testConnection },
    { name: "a knock, an admission and a hand have sounds", seconds: 40, vital: true, run: knock },
    { name: "chat survives a reload, and late joiners need the host's consent", seconds: 60, run: chat },
    { name: "the host gets the attendance list, and shares the recording until revoking it", seconds: 90, run: afterwards },
  ],
});
