// The installed speech engine and language model turn a French meeting into minutes, although the model's runtime and
// then the node are killed while they are written.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, Hopeless, Skip, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { PORT as PROVIDER_PORT, startProxy } from "../../lib/identityproviders.mjs";
import { downloadedText } from "../../lib/libreoffice.mjs";
import { need } from "../../lib/program.mjs";
import { signIn, startProvider } from "../../lib/provider.mjs";
import { installMicrophone } from "./page/microphone.mjs";
import { enginesOf, peakMemoryOf, processOf, runtimesOf } from "./runtime.mjs";
import { ACTIONS, AMOUNT, DECISIONS, TURNS, UNDECIDED, VOICES, synthesise } from "./script.mjs";

const REGION = "paris", TITLE = "Commission des travaux", CARD = "[data-kind=minutes]";
/** In ms, between two turns. */
const PAUSE = 1000;

async function start(ctx) {
  need("pico2wave", "libttspico-utils");
  need("soffice", "libreoffice-writer-nogui");
  const { SPEECH_ENGINE: engine, MINUTES_MODEL: model } = process.env;
  if (!engine) throw new Skip("needs SPEECH_ENGINE, a directory of maille speech install");
  if (!model) throw new Skip("needs MINUTES_MODEL, a directory of maille minutes install");
  ctx.deployment = await Deployment.start(ctx, {
    regions: [REGION], clientSites: ["chromium"], pathOf: () => ({ rtt: 10 }),
    async settings({ network }) {
      const proxy = { url: await startProxy(ctx, network), port: PROVIDER_PORT };
      const { oidc, close } = await startProvider([`http://${network.sites[REGION].ipv4}:7880`], { proxy });
      ctx.undo.push(close);
      return { meetings: { oidc }, transcribe: { engine_dir: engine, minutes: { model_dir: model } } };
    },
  });
}

async function visit(ctx, name, url) {
  const { deployment } = ctx, { origin } = new URL(url);
  const localStorage = [{ name: "maille.camera", value: "off" }]; // the engine needs the CPU time
  const view = await open(await deployment.chromium(), name, url, deployment.out, {
    ...DESKTOP, locale: "fr-FR", ignoreHTTPSErrors: true,
    storageState: { cookies: [], origins: [{ origin, localStorage }] },
    beforeLoad: (page) => page.addInitScript(installMicrophone),
  });
  ctx.guests.push({ view });
  return view.page;
}

async function convene(ctx) {
  const [chair, ...members] = Object.keys(VOICES);
  const page = ctx.page = await visit(ctx, chair, `${ctx.deployment.nodes[REGION].page}/m/`);
  await signIn(page, "Alice@example.org");
  await page.click("#new-meeting");
  await page.fill("#meeting-title", TITLE);
  await page.check("[name=access][value=link]");
  await page.click("#create");
  const link = await page.inputValue("#invite-link");
  await page.goto(link);
  ctx.pages = { [chair]: page };
  for (const name of members) ctx.pages[name] = await visit(ctx, name, link);
  for (const [name, joining] of Object.entries(ctx.pages)) {
    await joining.waitForSelector("#go");
    if (await joining.isEditable("#name")) await joining.fill("#name", name);
    await joining.click("#go");
    await joining.waitForSelector("#meeting:not([hidden])");
  }
  await page.click("#host-toggle");
  await page.selectOption("#spoken-language", "fr");
  for (const control of ["#minutes-on", "#host-toggle"]) await page.click(control);
  for (const joined of Object.values(ctx.pages)) await joined.waitForSelector("#transcribing:not(:empty)");
}

/** Runs in the page. Returns the meeting's item of a kind, and its document if it is ready. */
async function storedItem(kind) {
  const { items } = await (await fetch(`/m/api/meetings/${location.pathname.split("/")[2]}/files`)).json();
  const item = items.find((i) => i.kind === kind), file = item?.formats.find(({ format }) => format === "json");
  return { ...item, content: file && await (await fetch(file.url)).json() };
}

/** Waits for a document, saves it among the artefacts, and reports the memory of the processes that write it. */
async function awaitDocument({ page, deployment, report }, kind, seconds) {
  const writersOf = kind === "minutes" ? runtimesOf : enginesOf;
  let item, memory = 0;
  await until(`the ${kind} document is ready`, seconds, async () => {
    await sleep(1000); // the engines only get the CPU time that is left over
    memory = Math.max(memory, await peakMemoryOf(await writersOf(deployment.child(REGION).pid)));
    item = await page.evaluate(storedItem, kind);
    if (item.state === "failed") throw new Hopeless(`the ${kind} document has failed`);
    return item.state === "ready" || item;
  });
  report.measure(`peak memory for the ${kind}`, memory / 1e6, "MB");
  await writeFile(path.join(deployment.out, `${kind}.json`), JSON.stringify(item.content, null, 1));
  return item.content;
}

async function meet(ctx) {
  const { page, pages, deployment } = ctx;
  for (const [name, text] of TURNS) {
    await sleep(PAUSE);
    const speech = await synthesise(name, text, path.join(deployment.out, "turn.wav"));
    await pages[name].evaluate((wav) => window.speak(wav), speech.toString("base64"));
  }
  await sleep(PAUSE);
  for (const control of ["#host-toggle", "#end", "#confirm-yes", "#open-recordings"]) await page.click(control);
  const { segments } = await awaitDocument(ctx, "transcript", 150);
  const text = segments.map((segment) => `${segment.name}: ${segment.text}`).join("\n");
  assert(AMOUNT.test(text) && segments.every(({ missing }) => !missing), `the transcript is incomplete:\n${text}`);
}

const runtimes = ({ deployment }) => runtimesOf(deployment.child(REGION).pid);

/** Waits until a runtime other than the killed one has written some words, and returns its process ID. */
async function awaitAnswer(ctx, killed) {
  const counts = new Set();
  let pid;
  await until("the language model is writing", 100, async () => {
    await sleep(1000);
    const { state, progress } = await ctx.page.evaluate(storedItem, "minutes");
    if (state !== "processing") throw new Hopeless(`the minutes are ${state} before both faults were injected`);
    pid = (await runtimes(ctx)).find((id) => id !== killed);
    if (pid && progress) counts.add(progress.words);
    // Progress is shared with a delay, so the first two counts can be those of the killed runtime.
    return counts.size > 2 || { pid, progress };
  });
  return pid;
}

async function killRuntimeAndNode(ctx) {
  const { deployment } = ctx, first = await awaitAnswer(ctx);
  process.kill(first, "SIGKILL");
  const second = await awaitAnswer(ctx, first);
  await deployment.crash(REGION);
  await until("the runtime ends with its node", 2, async () => await processOf(second) ?? true);
  await deployment.restart(REGION);
  const restarted = Date.now();
  ctx.minutes = await awaitDocument(ctx, "minutes", 200);
  ctx.report.measure("minutes after the node's restart", (Date.now() - restarted) / 1000, "s");
}

async function runtimeEnds(ctx) {
  await until("the runtime has ended", 20, async () => (await runtimes(ctx)).length === 0);
}

function checkContent({ minutes }) {
  const lacking = (entries, rows) => rows.filter((row) => !entries.some((text) => row.every((p) => p.test(text))));
  const lacks = [...lacking(minutes.decisions, DECISIONS), ...lacking(minutes.actions, ACTIONS)];
  const written = JSON.stringify(minutes, null, 1);
  assert(lacks.length === 0, `no entry matches ${lacks.join(" or ")}: ${written}`);
  const invented = minutes.decisions.some((text, i) => UNDECIDED.test(text) && !minutes.decision_evidence[i].doubt);
  assert(!invented, `a decision is invented, and not marked for review: ${written}`);
}

async function showPassage({ page, deployment }) {
  await page.reload();
  const entry = page.locator(`${CARD} .entry`, { hasText: AMOUNT }).first(), findings = new Set();
  await entry.locator(".show-passage").click();
  await entry.locator(".excerpt mark", { hasText: /toiture|adoptée/ }).first().waitFor();
  await new KeyboardUser({ page }, findings, deployment.out).check("minutes", ".excerpt mark");
  assert(findings.size === 0, [...findings].join("\n"));
}

async function openInLibreOffice({ page, deployment, minutes }) {
  const text = await downloadedText(page, `${CARD} .download`, path.join(deployment.out, "minutes.odt"));
  for (const part of [TITLE, ...Object.keys(VOICES), ...minutes.decisions, ...minutes.actions]) {
    assert(text.includes(part), `the document lacks "${part}": ${text}`);
  }
}

export default {
  name: "installed-minutes",
  cases: [
    { name: "a node starts with sign-in and both engines", seconds: 30, vital: true, run: start },
    { name: "the chair signs in, and opens a meeting with minutes", seconds: 30, vital: true, run: convene },
    { name: "three participants speak French, and are transcribed", seconds: 200, vital: true, run: meet },
    { name: "the minutes survive their runtime and their node", seconds: 400, vital: true, run: killRuntimeAndNode },
    { name: "the runtime ends when it has no work", seconds: 30, run: runtimeEnds },
    { name: "the minutes have the decisions and actions", seconds: 5, run: async (ctx) => checkContent(ctx) },
    { name: "one click shows a decision's passage", seconds: 30, run: showPassage },
    { name: "LibreOffice opens the minutes", seconds: 30, run: openInLibreOffice },
  ],
};
