// An administrator follows the manual with real identity providers, and then handles a departure on three nodes.
import { spawnSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { assert, until } from "../../lib/check.mjs";
import { startKeycloak, startLemonLDAP } from "../../lib/identityproviders.mjs";
import { says, TownHall } from "../../lib/townhall.mjs";
import { logOutAtProvider } from "./logout.mjs";
import { publishStatements } from "./review.mjs";

const REGIONS = ["paris", "lyon", "marseille"];
const LEAVER = "greffiere@town.example", NAME = "Greffière Déléguée", DEPUTY = "deputy@town.example", TITLE = "=Réunion <u>budget</u>";
const LOGO = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><path d="M0 2V1l1-1 1 1v1z" fill="#2a2"/></svg>';

const filesWith = (pattern, ...where) => spawnSync("grep", ["-rliaE", pattern, ...where], { encoding: "utf8" }).stdout;

async function lemonLDAP(ctx) {
  const hall = ctx.hall = await TownHall.open(ctx, startLemonLDAP, ["paris"], { creator_domains: ["badwolf.org"] });
  says(await hall.run("paris", "doctor", "-c", hall.configFile("paris")), "does not reject this client");
  says(await hall.testSignIn("rtyler"), "Create meetings: no", "trust_email");
  await hall.configure(({ oidc }) => (oidc.trust_email = true));
  const user = await hall.signIn("dwho");
  for (const button of ["#new-meeting", "#create"]) await user.page.click(button);
  await user.sees("#organisers", "dwho@badwolf.org");
}

async function keycloak(ctx) {
  const hall = ctx.hall = await TownHall.open(ctx, startKeycloak, REGIONS, { creator_domains: ["@town.example"], creator_claims: ["realm_access.roles=chair"] });
  const doctor = (...flags) => hall.run("lyon", "doctor", "-c", hall.configFile("lyon"), ...flags);
  says(await doctor(), "does not reject this client");
  says(await doctor("--meetings-oidc-client-id", "other"), "rejects client_id");
  says(await hall.testSignIn("deputy"), "Create meetings: yes: the claim realm_access.roles");
  const leaver = ctx.leaver = await hall.signIn("greffiere");
  await leaver.sees(".alert", "has not verified");
  const logo = path.join(hall.deployment.out, "logo.svg");
  await writeFile(logo, LOGO);
  await hall.configure((meetings) => {
    meetings.oidc.trust_email = true;
    meetings.brand = { name: "Town <u>Meet</u>", logo, color: "#22aa22", help_url: "mailto:help@town.example", privacy_url: "https://town.example/privacy" };
  });
  await leaver.page.reload();
  await leaver.sees("#new-meeting"); // the logo appears one request before the screen, which takes the focus
  await leaver.check("brand", ".logo:has(img)", "Town <u>Meet</u>");
  await leaver.sees("#site-links", "Privacy");
}

async function organise(ctx) {
  const { hall, leaver } = ctx;
  await leaver.page.click("#new-meeting");
  await leaver.type("#meeting-title", TITLE);
  await leaver.page.check("[value=colleagues]");
  await leaver.press("#create");
  ctx.link = await leaver.page.inputValue("#invite-link");
  await leaver.type("#organiser", DEPUTY);
  await leaver.press("#add-organiser");
  await leaver.sees(".error", "sign in once");
  const deputy = ctx.deputy = await hall.signIn("deputy");
  await leaver.press("#add-organiser");
  await leaver.check("organisers", "#organisers", "Deputy Mayor");
  for (const owner of [leaver, deputy]) {
    if (owner === deputy) await owner.page.goto(`${ctx.link}#settings`);
    await owner.press(".handOver");
    await owner.press("#confirm-yes");
    await owner.sees("#settings:not(:has(#delete))");
  }
  await deputy.press(".removeOrganiser");
  await deputy.sees("#home", "no meetings");
}

async function meet({ hall, leaver, deputy, link }) {
  const supplier = await hall.signIn("supplier");
  async function join({ page }) {
    await page.goto(link);
    await page.click("#go");
  }
  await join(deputy);
  await deputy.sees("#meeting");
  await join(supplier);
  await supplier.check("no-host", "#waiting-status", "No host");
  await join(leaver);
  await supplier.sees("#waiting-status", "when a host admits you");
  await leaver.page.click("#waiting-open");
  await leaver.sees("#waiting-list", "outside the organisation");
  await leaver.page.click("#waiting-list .admit");
  const row = "#people-list li:has-text('External')";
  for (const button of [`${row} > button`, `${row} button:text('Remove')`, "#confirm-yes"]) await leaver.press(button);
  await supplier.sees("#outcome[data-reason=removed]");
  await leaver.check("removed", "#removed-list", "Outside Supplier");
  await leaver.press(".readmit");
  await leaver.sees("#notice", "can join again");
  for (const button of ["#rejoin", "#go"]) await supplier.page.click(button);
  await leaver.sees(row);
  for (const button of ["#host-toggle", "#record"]) await leaver.page.click(button);
  await leaver.sees("#recording", "record");
  await leaver.page.click("#leave");
  await leaver.check("last-host", "dialog[open]", "recording");
  await leaver.press("#stop-and-leave");
  await deputy.sees("#meeting:has(#recording:empty)");
  for (const { page } of [deputy, supplier]) await page.click("#leave");
  await hall.configure(({ oidc }) => (oidc.allowed_domains = ["town.example"]));
  await supplier.page.reload();
  await supplier.page.click("#sign-in");
  await supplier.sees(".error", "not allowed");
  await join(leaver);
  await leaver.sees("#meeting");
}

async function find({ hall, link, browser }) {
  for (const query of [["--identity", "deleguee GREFFIERE"], ["--identity", LEAVER], ["--room", "reunion"], ["--room", link]]) says(await hall.run("lyon", "sessions", ...query), NAME, TITLE);
  const desk = await hall.browse("console", `${hall.deployment.nodes.paris.admin}/#view=users&text=greffiere`, browser);
  await desk.check("console-users", "#history-body", LEAVER);
  await desk.page.click(`a:text("${NAME}")`);
  await desk.check("console-user", ".results", TITLE);
  await desk.page.click("[data-tab=usage]");
  await until("the nodes report the four calls that have ended", 70, async () => /,1,4,/.test(await hall.run("paris", "meeting", "usage")));
  await desk.page.click("#reload");
  await desk.check("console-usage", "[download]");
  const [download] = await Promise.all([desk.page.waitForEvent("download"), desk.page.click("[download]")]);
  says(await readFile(await download.path(), "utf8"), "month,meetings", ",1,4,");
}

async function depart({ hall, leaver, deputy, link, out, report }) {
  const { deployment } = hall, user = (...args) => hall.run("lyon", "user", ...args), pattern = "greffi|Déléguée";
  const exported = JSON.parse(await user("export", LEAVER));
  assert(exported.user.name === NAME && exported.meetings[0].title === TITLE && exported.sessions.length === 2, JSON.stringify(exported));
  report.figure("maille user show", `\n${await user("show", LEAVER)}`);
  says(await user("erase", LEAVER), "nothing was erased");
  says(await user("sign-out", LEAVER), "sign-ins ended: 1; calls disconnected: 1");
  await leaver.sees("#outcome");
  await leaver.page.reload();
  await leaver.sees("#sign-in");
  says(await user("transfer", LEAVER, "--to", DEPUTY), "transferred to Deputy Mayor: 1");
  await deputy.page.goto(`${link}#recordings`);
  await deputy.page.reload();
  await deputy.sees(".play");
  await Promise.all([deputy.page.waitForEvent("download"), deputy.page.click(".download")]);

  for (const region of REGIONS) assert(filesWith(pattern, path.join(deployment.dir, region)), `the search finds nothing on ${region} even before the erasure`);
  await deployment.crash("marseille");
  await until("a leader is elected", 10, async () => !["", "marseille"].includes(JSON.parse(await hall.run("lyon", "status", "--json")).leader));
  says(await user("erase", LEAVER), "erased the name", "except on marseille", "have files");
  await deployment.restart("marseille");
  await until("no node's disk or log names the user", 20, () => filesWith(pattern, deployment.dir, ...REGIONS.map((r) => path.join(hall.deployment.out, `maille-${r}.log`))) || true);
  for (const region of REGIONS) {
    const all = await Promise.all([["sessions"], ["user", "find"]].map((args) => hall.run(region, ...args, "--json")));
    assert(all.every((text) => text.includes("Deputy") && !text.includes(exported.user.id) && !text.includes(NAME)), all.join("\n"));
  }
  const audited = (text) => filesWith(text, ...REGIONS.map(hall.auditDir));
  for (const entry of ["Search", "ListSessions", "ShowUser", "TransferUser", "EraseUser", "GET /files/"]) assert(audited(entry), `the audit log in ${out} lacks ${entry}`);
  assert(!audited(path.basename(link)), "the audit log has the secret of a link");
  assert(hall.findings.size === 0, [...hall.findings].join("\n"));
}

const act = (name, cases) => ({
  name: `organisation-${name}`,
  allow: { reconnects: ["supplier"] }, // who returns after a removal
  cases: Object.entries(cases).map(([name, run]) => ({ name, seconds: 120, vital: true, run })),
});

export default [
  act("lemonldap", {
    "the test sign-in names the missing setting, with which a user creates a meeting": lemonLDAP,
    "the accessibility statement and security.txt follow their settings": publishStatements,
  }),
  act("keycloak", {
    "the manual's rules work, and they and the brand apply on reload": keycloak,
    "an owner names a co-organiser, who takes the meeting over and gives it back": organise,
    "colleagues enter and others wait; a removal is undone; the last host is asked": meet,
    "the help desk finds a call by name, address, title and link": find,
    "a user is exported, replaced and erased, also on a node that is down": depart,
    "a logout at the provider ends that sign-in and its call, through another node": logOutAtProvider,
  }),
];
