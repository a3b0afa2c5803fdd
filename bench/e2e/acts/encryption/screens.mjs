// What users see of encryption. Each screen is checked with axe-core, and saved in the sizes of a desktop and a phone.
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { open } from "../../lib/browser.mjs";
import { assert } from "../../lib/check.mjs";
import { PORT, startProxy } from "../../lib/identityproviders.mjs";
import { startProvider } from "../../lib/provider.mjs";
import { PAGE_SERVER, Rig, deploy, leave, shareKey, startPageServer } from "./rig.mjs";

const context = { ...DESKTOP, locale: "fr-FR", ignoreHTTPSErrors: true };

async function visit(ctx, name, url, beforeLoad) {
  const { deployment, findings } = ctx;
  const view = await open(await deployment.chromium(), name, url, deployment.out, { ...context, beforeLoad });
  ctx.guests.push({ view });
  return new KeyboardUser(view, findings, deployment.out);
}

async function startServers(ctx) {
  let issuer;
  async function settings({ network }) {
    issuer = await startProxy(ctx, network);
    const { oidc, close } = await startProvider([PAGE_SERVER], { proxy: { url: issuer, port: PORT } });
    ctx.undo.push(close);
    return { meetings: { oidc, url: PAGE_SERVER } };
  }
  Object.assign(ctx, { deployment: await deploy(ctx, { regions: ["paris"], settings }), findings: new Set() });
  await startPageServer(ctx.deployment, "--provider", issuer);
}

async function create(ctx) {
  const user = await visit(ctx, "creator", PAGE_SERVER);
  await user.press("#sign-in-provider");
  await user.type("input[name=email]", "host@example.org");
  await user.press("#log-in");
  await user.press("#new-meeting");
  await user.press("[name=webinar]", "Space");
  await user.press("[name=encrypted]", "Space");
  assert(!await user.page.isChecked("[name=webinar]"), "an encrypted meeting can be a webinar");
  await user.check("new-meeting", "dialog[open]", "sous-titres");
  await user.press("#create");
  await user.check("settings", ".encrypted");
  ctx.link = await user.page.inputValue("#invite-link");
  assert(ctx.link.startsWith(PAGE_SERVER) && /-e2ee\/\w+$/.test(ctx.link), `the link is ${ctx.link}`);
  await user.page.goto(ctx.link);
  await user.check("lobby", ".encrypted");
  await user.page.goto(PAGE_SERVER);
  await user.check("home", "#meetings", "de bout en bout");
  const signedOut = user.page.waitForResponse("**/auth/signout");
  await user.press("#sign-out");
  assert((await signedOut).ok(), "the page server has refused the sign-out");
}

async function refuse(ctx) {
  const old = (page) => page.addInitScript(() => { delete globalThis.RTCRtpScriptTransform; });
  await (await visit(ctx, "old", ctx.link, old)).check("unsupported", "#advice", "Firefox 145");
  const json = { path: new URL(ctx.link).pathname.replace("-e2ee", ""), role: "guest", meeting: {} };
  const misled = (page) => page.route("**/open", (route) => route.fulfill({ json }));
  await (await visit(ctx, "misled", ctx.link, misled)).check("replaced", "#advice", "autre réunion");
}

/** Runs in the page, and makes it believe that the node does not list a participant. */
function hide({ session }, name) {
  const report = session.report.bind(session);
  session.report = () => {
    const room = report();
    return { ...room, participants: new Map([...room.participants].filter(([, p]) => !p.name.startsWith(name))) };
  };
}

async function compare(ctx) {
  const { deployment, findings } = ctx, rig = await Rig.open(deployment, true);
  const host = await rig.enter("Hôte", { link: rig.meeting.host, context });
  const [guest, other] = [await rig.enter("<u>Zoé", { context }), await rig.enter("Marc", { context })];
  const user = new KeyboardUser(host.view, findings, deployment.out);
  await shareKey([host, guest, other]);
  await leave(ctx, other);
  const code = await shareKey([host, guest]);
  await user.press("#code-open");
  await user.check("code", "#code-former", "Marc");
  assert((await user.page.textContent("#code")).replaceAll(" ", "") === code, "the dialog shows another code");
  await user.press("#code-confirm");

  await host.do(5, hide, "Intrus");
  await rig.enter("Intrus");
  await rig.enter("Léa");
  await user.press("#people-toggle");
  await user.sees("#people-list li", "code non comparé");
  await user.check("people", "#people-unlisted li", "Intrus");
  await user.press("#host-toggle");
  await user.check("host", "#host", "ni enregistrement");
  await user.escapeTo("#host-toggle");
  await user.press("#polls-toggle");
  await user.check("polls", ".not-encrypted");
  await user.check("warning", "#keys-warning", /sans figurer.*Intrus.*Intrus.*Léa/s);
  assert(!findings.size, [...findings].join("\n"));
}

export default {
  name: "encryption-screens",
  cases: [
    { name: "a node starts with sign-in, behind a page server", vital: true, run: startServers },
    { name: "a host creates an encrypted meeting, and is told what it excludes", vital: true, run: create },
    { name: "an old browser and a replaced link are refused", run: refuse },
    { name: "the code is compared, and the node then adds a key whose owner it hides", run: compare },
  ].map((step) => ({ seconds: 90, ...step })),
};
