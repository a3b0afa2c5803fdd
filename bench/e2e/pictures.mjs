// Takes the screenshots of the user guide and the README, in a meeting with drawn participants and scripted subtitles and
// minutes. Run `make picture` in the repository root, as root.
import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";
import { open } from "./lib/browser.mjs";
import { openOffice } from "./lib/meetingservice.mjs";
import { speakingMicrophone, startModels } from "./lib/models.mjs";
import { drawn } from "./page/drawn.mjs";

const VIEWPORT = { width: 1220, height: 780 }; // a narrower page hides the labels of its buttons
const LOOKS = [
  { wall: "#cfdde6", shelf: "#8fa9b8", shirt: "#2f5d8a", skin: "#e8b48f", hair: "#3a2a22", long: true },
  { wall: "#e9e0d0", shelf: "#b9a27f", shirt: "#3d6b4f", skin: "#8d5a3b", hair: "#1d1715", speaks: true },
  { wall: "#d9e4d3", shelf: "#93ad86", shirt: "#b1553f", skin: "#d59a72", hair: "#7a3b1d", long: true },
  { wall: "#e2d8e6", shelf: "#a692b0", shirt: "#5a4a7d", skin: "#f0c6a6", hair: "#b98d4f", long: true },
];
const SCRIPTS = {
  en: {
    locale: "en-GB", names: ["Chair", "Treasurer", "Secretary", "Architect"],
    sentence: "That is agreed: we renovate the library next year.",
    minutes: {
      summary: "The committee reviewed next year’s budget.", decisions: ["Renovate the library."],
      actions: ["Secretary: publish the tender."],
    },
  },
  fr: {
    locale: "fr-FR", names: ["Présidente", "Trésorier", "Secrétaire", "Architecte"],
    sentence: "C’est décidé, nous rénovons la bibliothèque l’an prochain.",
    minutes: {
      summary: "La commission a examiné le budget.", decisions: ["Rénover la bibliothèque."],
      actions: ["Publier l’appel d’offres."],
    },
  },
  de: {
    locale: "de-DE", names: ["Vorsitzende", "Kämmerer", "Schriftführerin", "Architektin"],
    sentence: "Ich schlage vor, die Bibliothek nächstes Jahr zu sanieren.",
    minutes: {
      summary: "Der Ausschuss hat den Haushalt beraten.", decisions: ["Die Bibliothek sanieren."],
      actions: ["Die Ausschreibung veröffentlichen."],
    },
  },
  nl: {
    locale: "nl-NL", names: ["Voorzitter", "Penningmeester", "Secretaris", "Architect"],
    sentence: "Ik stel voor de bibliotheek volgend jaar te renoveren.",
    minutes: {
      summary: "De commissie heeft de begroting besproken.", decisions: ["De bibliotheek renoveren."],
      actions: ["De aanbesteding publiceren."],
    },
  },
};

/** @param {string[]} args */
const ffmpeg = (...args) => promisify(execFile)("ffmpeg", ["-y", ...args]);

/**
 * @param {object} ctx like that of an act
 * @param {keyof typeof SCRIPTS} language
 */
async function hold(ctx, language) {
  const { locale, names, sentence, minutes } = SCRIPTS[language], models = Object.assign(await startModels(sentence, minutes), { writesMinutes: true });
  ctx.undo.push(models.close);
  const { deployment, meeting, guestURL } = await openOffice(ctx, {
    chromiumFlags: [await speakingMicrophone(ctx.out)],
    async settings({ network }) {
      const url = `http://${network.sites.paris.ipv4}:${await network.serve("paris", Number(new URL(models.url).port))}/v1`;
      return { meetings: { enabled: true, dial_in_number: "+33 1 99 00 12 34" }, transcribe: { url, minutes: { url } } };
    },
  });
  async function arrive(i, link) {
    const { page } = await open(await deployment.chromium(), names[i], new URL("/readyz", link).href, ctx.out, { viewport: VIEWPORT, locale, timezoneId: "Europe/Paris", watch: false });
    page.setDefaultTimeout(90_000);
    await page.addInitScript(drawn, LOOKS[i]);
    await page.goto(link);
    await page.fill("#name", names[i]);
    await page.setChecked("#with-microphone", Boolean(LOOKS[i].speaks));
    return page;
  }
  async function shoot(page, name) {
    const file = path.join(ctx.out, `${name}-${language}.png`);
    await page.evaluate(() => document.querySelectorAll("#notice, .toast").forEach((notice) => notice.replaceChildren()));
    await page.screenshot({ path: file });
    await ffmpeg("-i", file, `node/meet/page/guide/${name}-${language}.webp`);
  }

  const host = await arrive(0, new URL(meeting.host, guestURL).href);
  await host.click("#open-settings");
  await host.fill("#schedule-start", `${new Date().toISOString().slice(0, 10)}T10:00`);
  await host.selectOption("#schedule-repeat", "weekly");
  await host.click("#save");
  await host.waitForSelector("#calendar-file");
  await host.$eval("#invite-link", (input) => {
    input.value = input.value.replace(location.origin, "https://meet.example.org");
    scrollTo(0, 0);
  });
  await shoot(host, "invite");
  await host.click("#enter");
  await host.click("#go");
  const guests = [];
  for (const i of [1, 2, 3]) {
    guests.push(await arrive(i, guestURL));
    await guests.at(-1).waitForFunction(() => document.getElementById("mirror").currentTime > 0.3);
    if (i === 1) await shoot(guests[0], "join");
    await guests.at(-1).click("#go");
  }
  await guests[2].click("#hand");
  await host.waitForFunction(() => document.querySelectorAll("#grid li:not(.blank)").length === 4);
  for (const control of ["#host-toggle", "#record", "#minutes-on", "#host-toggle", "#subtitles-toggle"]) await host.click(control);
  await host.locator("#subtitles-lines", { hasText: sentence }).waitFor();
  await shoot(host, "call");
  await host.click("#host-toggle");
  await shoot(host, "host");
  for (const control of ["#host-toggle", "#more", "#polls-toggle", "#poll-new", "[value=secret]"]) {
    await host.click(control);
  }
  await host.fill("#poll-question", minutes.decisions[0]);
  for (const control of ["#poll-save", "#polls .open", "#vote-everyone", "#vote-open"]) await host.click(control);
  for (const control of ["#poll-show", "#polls form input"]) await guests[0].click(control);
  await shoot(guests[0], "vote");
  for (const guest of guests.slice(1)) await guest.click("#poll-show");
  for (const voter of [host, ...guests]) {
    for (const control of ["#polls form input", "#polls .cast"]) await voter.click(control);
    await voter.waitForSelector(".own-receipts");
  }
  for (const control of ["#poll-close", "#more", "#groups-toggle"]) await host.click(control);
  await host.fill("#groups-minutes", "15");
  for (const control of ["#groups-assign", `.person:has-text("${names[1]}")`, ".room .move", "#assignment-open"]) {
    await host.click(control);
  }
  await host.waitForFunction(() => document.querySelectorAll("#groups .part + .part li").length === 2);
  await shoot(host, "groups");
  await host.click("#host-toggle");
  for (const control of ["#end", "#confirm-yes", "#open-recordings", ".play"]) await host.click(control);
  await host.waitForSelector("[data-kind=minutes] .reader li");
  await host.waitForFunction(() => document.querySelector(".player video")?.currentTime > 2);
  await host.$eval(".tabs", (tabs) => tabs.scrollIntoView());
  await shoot(host, "files");
}

/** @type {import("./lib/suite.mjs").Suite} */
export default {
  async run({ out, binary, site }) {
    for (const language of Object.keys(SCRIPTS)) {
      const ctx = { out, room: language, binary, site, undo: [] };
      await hold(ctx, language).finally(async () => { for (const undo of ctx.undo.reverse()) await undo(); });
    }
    const inputs = ["-i", `${out}/call-en.png`, "-i", `${out}/files-en.png`];
    await ffmpeg(...inputs, "-filter_complex", "[0]pad=iw+12:color=gray[a];[a][1]hstack",
      "-q:v", "4", "docs/meeting.jpg");
  },
};
