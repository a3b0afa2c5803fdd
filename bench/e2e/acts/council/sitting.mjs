// A council of 45 on three nodes, as its chair runs it from the page. Each screen is checked and saved as in groups-and-vote.mjs.
import { assert, until } from "../../lib/check.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { openBenches } from "./benches.mjs";
import { callIn, openChamber } from "./chamber.mjs";
import { streams } from "./stream.mjs";
import { AS_TEXT, cast, convertResults } from "./vote.mjs";

const GIVEN = "Odile Chloé Bernard Anne-Sophie Karim Léa François Hélène Jean-Baptiste".split(" ");
const FAMILY = ["MARCHAND", "LE GALL", "BENALI", "D’ARGENT", "NGUYEN-FONTAINE"];
/** A member's ID is their place here, from 1. */
const MEMBERS = FAMILY.flatMap((family) => GIVEN.map((given) => ({ given, family, name: `${given} ${family}` })));
const nameOf = (id) => MEMBERS[id - 1].name;
const range = (first, last) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
// The chair is 1, and 2 uses Firefox. 44 and 45 are absent.
const REMOTE = range(3, 26), CALLER = 27, IN_ROOM = range(28, 37), LATE = 38;
/** Each giver with their holder. */
const PROXIES = [[LATE, 3], [39, 4], [40, 5], [41, 6], [42, 28], [43, 1]];
const QUESTIONS = [
  ["Budget primitif 2027 du service de l’eau", "roll_call"], ["Désignation d’un délégué", "secret"],
  ["Taux de la taxe foncière", "roll_call"],
];

/** Changes one member on the board. */
async function edit(page, id, fill) {
  await page.click(`#member-${id}`);
  await fill();
  await page.click("#member-save");
  await page.waitForSelector("#member-save", { state: "detached" });
}

async function prepare({ chamber }) {
  const user = await chamber.openSettings(chamber.leader), { page } = user;
  const rows = MEMBERS.map(({ given, family }, i) => `${family}\t${given}\tCommune ${i % 7}\telu${i + 1}@example.org`);
  const sheet = ["Nom\tPrénom\tCommune\tCourriel", ...rows].join("\n");
  await user.press("#council-members");
  await user.type("#members-list", `${sheet}\nROUX\tDenis\t\tdenis@mairie`);
  await user.press("#members-save");
  await user.check("members-refused", ".problems li", "47");
  await user.type("#members-list", `Val de Loue Agglo\t\t\t\n${sheet}\nTotal\t45\t\t`);
  await user.press("#members-save");
  await user.check("members-question", ".problems li", "Val de Loue Agglo");
  await user.press('.problems [data-answer="false"]');
  await user.press("#members-save");
  await user.sees("#council-summary", "45");
  await user.press("#council-rules");
  await page.selectOption("#rules-casting", "1");
  await user.check("rules", "#rules-save");
  await user.press("#rules-save");

  await user.press("#council-open");
  for (const [giver, holder] of PROXIES) {
    await edit(page, giver, () => page.selectOption("#member-holder", `${holder}`));
  }
  await user.escapeTo("#council-open");
  for (const [question, kind] of QUESTIONS) {
    await page.click("#poll-new");
    await page.fill("#poll-question", question);
    await page.check(`[value=${kind}]`);
    await page.click("#poll-save");
    await user.sees(".part h3", question);
  }
  await user.check("prepared", "#council-summary", "6");
  await page.close();
}

const figures = (host, ...numbers) => until(`the attendance is ${numbers}`, 20, async () => {
  const shown = await host.page.locator(".figures strong").allTextContents();
  return shown.join() === numbers.join() || shown;
});

async function convene(ctx) {
  const { chamber } = ctx, { meeting, enter, second, third, context, keyboard } = chamber;
  chamber.chair = await enter("Odile", { region: second, link: meeting.host, context });
  chamber.firefox = await enter("Chloé", { region: third, browser: "firefox" });
  chamber.seat = await openBenches(ctx, chamber);
  chamber.remote = new Map();
  for (const id of REMOTE) chamber.remote.set(id, await chamber.seat(nameOf(id).toLowerCase()));
  await callIn(ctx, chamber);

  const host = chamber.host = keyboard(chamber.chair.view), { page } = host;
  await host.press("#polls-toggle");
  await host.press("#council-open");
  await host.check("suggestions", "#council-accept", String(REMOTE.length));
  await host.press("#council-accept");
  await figures(host, 24, 4, 17);
  for (const [id, name] of [[1, "Odile"], [2, "Chloé"], [CALLER, "1234"]]) {
    await edit(page, id, async () => {
      const value = await page.locator("#member-participant option", { hasText: name }).getAttribute("value");
      await page.selectOption("#member-participant", value);
      if (id === CALLER) await host.check("member", "#member-save");
    });
  }
  await page.click("#council-mark");
  for (const id of IN_ROOM) await page.click(`#member-${id}`);
  await figures(host, 37, 6, 2);
  await page.click("#council-mark");
  await host.check("board", "#quorum", "23");
  await host.escapeTo("#council-open");
}

const propose = (host, index) => host.press(`#polls .part:has-text("${QUESTIONS[index][0]}") .open`);

async function castOwn({ page }, choice) {
  for (let left = 2; left > 0; left--) { // with her proxy
    await until("the chair has her ballots", 10, async () => await page.locator("#polls form").count() === left);
    await page.check(`#polls form [value='${choice}']`);
    await page.click("#polls form .cast");
  }
}

async function budget({ chamber }) {
  const { host, remote, firefox, phone, deployment, leader } = chamber, { page } = host;
  await propose(host, 0);
  await edit(page, 4, () => page.check("#member-recused"));
  await figures(host, 36, 5, 3, 1);
  await host.check("opening", "#vote-open");
  await page.click("#vote-open");
  await host.check("chair-votes", "#poll-board");
  chamber.late = await chamber.seat(nameOf(LATE));
  await castOwn(host, 0);
  for (const id of range(3, 12)) await remote.get(id).vote(0);

  await deployment.crash(leader);
  await cast(firefox.view.page, 0);
  await host.sees("#poll-turnout", /15\D+41/); // there is a new leader
  phone.press("3");
  for (const id of range(13, 23)) await remote.get(id).vote(id % 4 === 0 ? 1 : 0);
  await host.press("#poll-board");
  await page.click("#progress .recordable .against");
  await page.click("#record-rest");
  await host.sees("#progress-turnout", /27\D+41/);
  await host.check("progress", "#record-votes", "11");
  await host.escapeTo("#poll-board");
  await host.sees("#poll-ticks", "11");
  await host.press("#poll-board");
  await page.click("#progress-vote-close");
  await host.check("pending", "#pending", /\(11\).*\(3\)/);
  await host.press("#confirm-yes"); // it records the ticks first
  await host.check("projected", ".projected .name-lists .against", "(3)");
  assert((await page.locator(".projected .tally strong").allTextContents()).join() === "34,3,1", "wrong counts");
  await host.press("#progress-close");
  await host.check("adopted", "#polls .current .verdict.adopted");
}

async function recess({ chamber }) {
  const { host, remote, late } = chamber;
  await host.press("#council-open");
  for (const member of remote.values()) await member.leave();
  await host.sees("#quorum.no_quorum");
  for (const member of remote.values()) await member.enter();
  await host.press("#council-accept");
  await figures(host, 38, 5, 2);
  await host.sees(`#member-${LATE}`, "procuration levée");
  await late.leave();
  await figures(host, 37, 5, 3);
  await host.escapeTo("#council-open");
}

async function mistake({ chamber }) {
  const { host, remote, firefox } = chamber;
  await propose(host, 1);
  await host.check("secret-opening", "#vote-warning", "10");
  await host.page.click("#vote-open");
  await host.sees("#poll-turnout");
  await remote.get(9).vote(1);
  await host.sees("#poll-turnout", /1\D+42/);
  await host.press("#poll-close");
  await host.press("#early-cancel");
  await host.check("cancelled", "#polls .current .verdict.cancelled");
  await shows(firefox.view.page, "#polls .current .verdict.cancelled");
  await shows(firefox.view.page, "#polls .part .verdict.adopted");
}

async function tie({ chamber }) {
  const { host, remote, phone } = chamber, { page } = host;
  await propose(host, 2);
  await page.click("#vote-open");
  await castOwn(host, 0);
  for (const [id, member] of remote) await member.vote(id > 7 ? 1 : 0);
  phone.press("2");
  await host.press("#poll-board");
  await page.click("#progress .recordable .abstain");
  await page.click("#record-rest");
  await page.click("#record-votes");
  await host.sees("#progress-turnout", /41\D+42/);
  await page.click("#progress-vote-close");
  await host.sees("#pending", nameOf(2));
  await page.click("#confirm-yes");
  await host.check("tie", ".projected:has(.verdict.adopted):has(.name-lists)", "voix prépondérante");
  await host.press("#progress-close");
}

async function record({ chamber }) {
  const { host } = chamber;
  if (await host.page.isHidden("#polls")) await host.press("#polls-toggle");
  const text = (await convertResults(host, chamber.deployment.out, "odt", AS_TEXT)).replaceAll("\u00a0", " ");
  for (const wanted of [
    "Relevé des décisions", "Membres en exercice : 45", "Présents (37) : Odile MARCHAND, Chloé MARCHAND",
    `${nameOf(LATE)}, par procuration à ${nameOf(3)}`, "Pour : 34 – Contre : 3 – Abstention : 1", `${nameOf(28)}*`,
    "Annulé sans dépouillement", "Pour : 20 – Contre : 20", "la voix prépondérante l’emporte : Odile MARCHAND",
  ]) assert(text.includes(wanted), `LibreOffice does not show "${wanted}" in:\n${text}`);
  assert(chamber.findings.size === 0, [...chamber.findings].join("\n"));
}

const cases = {
  "three nodes start": async (ctx) => { ctx.chamber = await openChamber(ctx, "fr-FR"); },
  "the chair pastes 45 members, and prepares the rules, six proxies and the votes": prepare,
  "she matches participants and a caller to members, and ticks those in the room": convene,
  "a roll call with a latecomer and the room's votes outlasts the Raft leader": budget,
  "proxies outlast a recess, except that of the latecomer": recess,
  "she cancels a secret ballot after the warning": mistake,
  "her casting vote decides a tie": tie,
  "she streams the meeting, and is warned of a wrong server and of a closed session": streams,
  "LibreOffice shows the record of decisions that she saves in the call": record,
};

export default {
  name: "council-sitting",
  allow: { reconnects: ["Odile", "Chloé", "Benches"] },
  cases: Object.entries(cases).map(([name, run]) => ({ name, seconds: 150, vital: true, run })),
};
