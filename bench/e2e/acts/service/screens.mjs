// Every screen of the meeting service, by keyboard alone, checked with axe-core. The host uses English on a desktop, and
// the guests French on a narrow phone. A second walk is in German and Dutch. With SCREENSHOTS=1 each screen is saved at
// each size, and the languages are swapped too.
import { readFile } from "node:fs/promises";
import { DESKTOP, KeyboardUser, REFLOW_VIEWPORT } from "../../lib/accessibility.mjs";
import { launch, open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { speakingMicrophone, startModels } from "../../lib/models.mjs";
import { startProvider } from "../../lib/provider.mjs";
import { strings } from "../../lib/texts.mjs";

const SCREENSHOTS = Boolean(process.env.SCREENSHOTS);
// The node advertises 127.0.0.1, so the page takes it for a second node to fail over to.
const ORIGIN = "http://localhost:7880";
const TITLE = "Budget <u>2027</u>", NAME = "<u>Guest</u>", SENTENCE = "The <u>budget</u> is approved.";
const MINUTES = {
  summary: "The <u>budget</u> was discussed.", decisions: ["Approve the budget."], actions: ["Publish the tender by March."],
};

/** Runs in a guest's page. The browser's flags grant every permission. */
function refuseCamera() {
  const { getUserMedia } = MediaDevices.prototype;
  MediaDevices.prototype.getUserMedia = function (wanted) {
    return wanted.video ? Promise.reject(new DOMException("", "NotAllowedError")) : getUserMedia.call(this, wanted);
  };
}

async function start(ctx, hostLanguage, guestLanguage) {
  const provider = await startProvider([ORIGIN]), models = await startModels(SENTENCE, MINUTES);
  ctx.undo.push(provider.close, models.close);
  await Deployment.start(ctx, {
    regions: ["paris"],
    settings: () => ({
      room: { max_participants: 2 },
      meetings: { oidc: provider.oidc, dial_in_number: "+33 1 99 00 12 34" },
      transcribe: { url: models.url, minutes: { url: models.url } },
    }),
  });
  const findings = new Set();
  const browser = await launch({ more: [await speakingMicrophone(ctx.out)] });
  ctx.undo.push(() => browser.close());
  ctx.guests = await Promise.all(["host", "guest", "latecomer"].map(async (name) => {
    const options = name === "host" ? { locale: hostLanguage, timezoneId: "Europe/Paris", ...DESKTOP }
      : { locale: guestLanguage, timezoneId: "America/Martinique", viewport: REFLOW_VIEWPORT, colorScheme: "dark" };
    const view = await open(browser, `screens-${name}`, `${ORIGIN}/readyz`, ctx.out, options);
    if (name !== "host") await view.page.addInitScript(refuseCamera);
    const texts = strings[options.locale];
    return Object.assign(new KeyboardUser(view, findings, SCREENSHOTS ? ctx.out : undefined), { texts });
  }));
  const [host, guest, latecomer] = ctx.guests;
  ctx.screens = { host, guest, latecomer, findings, models };
}

async function create({ host, guest }) {
  await host.page.goto(`${ORIGIN}/m/?signin_error=unavailable`);
  await host.check("home-provider-down", "#error [role=alert]", host.texts.signin_unavailable);
  await host.press("#sign-in-provider");
  await host.type("input[name=email]", "host@example.org");
  await host.press("#log-in");
  await host.check("home-empty", "#new-meeting");
  await host.press("#new-meeting");
  await host.type("#meeting-title", TITLE);
  await host.press("[name=access]:checked", "ArrowDown");
  await host.check("new-meeting", "[value=signed_in]:checked");
  await host.press("#create");
  await guest.page.goto(await host.page.inputValue("#invite-link"));
  await Promise.all([guest.check("sign-in-required", "#outcome #sign-in-provider"), host.press("[name=access]:checked", "ArrowUp")]);
  await host.press("[name=attendance]", "Space");
  await host.press("#save");
  await host.sees(".toast", host.texts.saved);
  await host.page.fill("#schedule-start", `${new Date().getFullYear() + 1}-03-22T10:00`);
  await host.press("#schedule-repeat", "End");
  await host.press("#save");
  await host.sees("#calendar-file");
  await host.press("#occurrences li:first-child [id^=cancel-]");
  await host.press("#occurrences li:nth-child(2) [id^=move-]");
  await host.check("settings-draft", "#save-bar .unsaved");
  await host.page.reload();
  await host.press("#occurrences li:nth-child(2) [id^=restore-]");
  await host.press("#save");
  await host.sees("#save-bar:not(:has(.unsaved))");
  await host.sees("#occurrences li:first-child", host.texts.occurrenceCancelled);
}

async function browse({ host }) {
  await host.check("settings", "#settings .dial-in", "+33 1 99 00 12 34");
  await host.press("#open-recordings");
  await host.check("recordings-empty", "#recordings");
  await host.press(".back");
  await host.check("home", "#meetings", TITLE);
  await host.press("#meetings .join");
  await host.check("prejoin-host", "#mirror");
  // Encoding video would take most of the test's CPU time.
  await host.press("#with-camera", "Space");
  await host.press("#test-connection");
  await host.press("dialog[open] summary");
  await host.check("connection-test", "#test-result[data-result]");
  await host.escapeTo("#test-connection");
}

async function knock({ guest, latecomer }) {
  await Promise.all([guest.page.reload(), latecomer.page.goto(guest.page.url())]);
  await guest.type("#name", NAME);
  await guest.sees("#join-extra strong", /\b0?4:00/); // March is cancelled, and Paris has summer time in April
  await guest.check("prejoin-camera-refused", "#preview-problem", guest.texts.cameraDenied);
  await guest.press("#go");
  await guest.press("#stop-waiting");
  await latecomer.type("#name", "Latecomer");
  await latecomer.press("#with-microphone", "Space");
  await latecomer.press("#go");
  await guest.press("#go");
}

async function admit({ host, guest }) {
  await host.press("#go");
  await guest.check("waiting", "#waiting[data-reason=approval]");
  await host.press("#host-toggle");
  await host.press("#record");
  await host.press("#allow-screen", "Space");
  await host.press("#spoken-language", "ArrowDown");
  await host.press("#minutes-on", "Space");
  await host.check("host-controls", "#transcript-on:checked");
  assert((await host.page.inputValue("#spoken-language")) === "fr", "the spoken language was reset");
  await host.escapeTo("#host-toggle");
  await host.check("knock", "#cards:has(#waiting-admit:not([hidden]))");
  await host.press("#waiting-open");
  await host.check("waiting-room", "#admit-all");
  await guest.page.keyboard.press("Shift"); // a guest who seems to have left would enter muted
  await host.press(`#waiting-list li:has-text("${NAME}") .admit`);
  await host.sees(".waiting-room h3:focus");
  await host.press("#host-toggle");
  await guest.sees("#recording", guest.texts.beingRecorded);
  await guest.check("call-guest", "#meeting-name", TITLE);
  assert(await guest.page.isHidden("#host-toggle"), "a guest has the host controls");
  await host.press("#record");
  await guest.sees("#meeting:has(#recording:empty)");
}

async function openPanels({ guest }) {
  await guest.press("#chat-toggle");
  await guest.type("#text", SENTENCE);
  await guest.press("#text");
  await guest.check("chat", "#messages", SENTENCE);
  await guest.escapeTo("#chat-toggle");
  for (const menu of ["react", "more"]) {
    await guest.press(`#${menu}`);
    await guest.check(menu, `#${menu}-menu:focus-within`);
    await guest.escapeTo("#more");
  }
  for (const [item, ...screen] of [
    ["#invite", "invitation", "#invite-link"], ["#devices-open", "options", "#devices"],
    ["#microphone-options", "microphone", "#microphone-menu:focus"],
    ["#camera-options", "camera", "#camera-menu:focus"],
    ["#network-toggle", "network", "#network"], ["#transcript-toggle", "transcript", "#transcript-log", SENTENCE],
  ]) {
    await guest.press("#more");
    await guest.sees("#more-menu:focus-within");
    await guest.press(item);
    await guest.check(...screen);
    await guest.escapeTo("#more");
  }
}

async function lockOut({ host, latecomer }) {
  await host.press("#lock", "Space");
  await latecomer.check("locked", "#outcome[data-reason=locked]");
  await host.press("#lock", "Space");
  await host.reach("#lock");
  await latecomer.press("#rejoin");
  await latecomer.press("#go");
  await host.escapeTo("#host-toggle");
  await host.press("#subtitles-toggle");
  await host.press("#waiting-list .admit");
  await latecomer.check("full", "#problem", latecomer.texts.left7);
}

/** Without cookies, the latecomer is a new guest who has not been admitted. */
async function knockAgain({ latecomer }) {
  await latecomer.page.context().clearCookies();
  await latecomer.page.reload();
  await latecomer.press("#go");
  await latecomer.check("refused", "#outcome[data-reason=refused]");
}

async function moderate({ host, guest, latecomer }) {
  const row = `#people-list li:has-text("${NAME}")`;
  async function act(label, screen) {
    await host.press(`${row} > button`);
    if (screen) await host.check(screen, "#subtitles-lines", SENTENCE);
    await host.press(`${row} .actions button:text-is("${host.texts[label]}")`);
  }
  for (const mute of [() => act("muteOne", "participants"), () => host.press("#mute-all")]) {
    await mute();
    await guest.press("#microphone.off");
    await host.sees(`${row}:has(.silent[hidden])`);
  }
  for (const lower of [() => act("lowerOne"), () => host.press("#lower-all")]) {
    await guest.press("#hand");
    await Promise.all([host.sees(`${row} .raised`), guest.sees("#meeting:has(#hand.live)")]);
    await lower();
    await guest.sees("#meeting:has(#hand:not(.live))");
  }
  await host.press("#waiting-list .refuse");
  await host.sees("#people-search:focus");
  await act("allowScreen");
  await act("forbidScreen");
  await act("promote");
  await guest.sees("#meeting:has(#host-toggle:not([hidden]))");
  await guest.press("#host-toggle");
  await guest.check("cohost", "#allow-screen:not(:checked)");
  await act("demote");
  await guest.sees("#more:focus");
  await act("remove");
  await host.check("confirmation", "dialog[open]", NAME);
  await host.press("#confirm-yes");
  await guest.check("removed", "#outcome[data-reason=removed]");
  await latecomer.sees("#outcome[data-reason=refused]"); // they poll, and the meeting's end would cancel the refusal
  await host.press("#host-toggle");
  await host.press("#end");
  await host.press("#confirm-yes");
  await host.check("ended", "#outcome[data-reason=ended]");
}

const CORRECTION = "Le budget <b>2027</b> est voté.";

const MINUTES_CARD = "[data-kind=minutes]", PASSAGE = ".show-passage";

/** Marks the first decision and action of unapproved minutes, whatever the node's checks make of the mock's answer. */
async function addDoubts(route) {
  const minutes = await (await route.fetch()).json();
  if (!minutes.approved) {
    const url = route.request().url().replace(/(_edited)?-minutes/, "-transcript");
    const [{ start }] = (await (await route.fetch({ url })).json()).segments;
    minutes.decision_evidence = [{ start, end: start, doubt: "unmatched", unmatched: ["15 000", NAME] }];
    minutes.action_evidence = [{ doubt: "of a later release" }];
  }
  await route.fulfill({ json: minutes });
}

/** The host sees what needs review, and opens a passage of the corrected transcript. */
async function readDoubts(host) {
  await host.sees(`${MINUTES_CARD} .doubts`, "2");
  await host.sees(".doubt", `000, ${NAME}`);
  await host.sees(".doubt", host.texts.doubtOther);
  // The page only reads the transcript again if neither the player nor its own card shows it.
  await host.page.reload();
  await host.press("[data-kind=transcript] details[open] > summary");
  await host.sees("[data-kind=transcript]:not(:has(.reader > *))");
  await host.page.route("**/*-transcript.json", (route) => route.fulfill({ body: "cut off" }), { times: 1 });
  await host.press(PASSAGE);
  await host.sees(".excerpt", host.texts.transcriptNotLoaded);
  await host.press(PASSAGE);
  await host.sees(`${MINUTES_CARD}:not(:has(.excerpt > *)) ${PASSAGE}[aria-expanded=false]`);
  await host.press(PASSAGE);
  await host.sees(".excerpt", "Odile Martin");
  await host.check("minutes-passage", ".excerpt mark", CORRECTION);
}

/** The host corrects the transcript, has the minutes written again, edits them and approves them. */
async function review(host) {
  assert(!(await host.page.isVisible("[data-file=minutes]")), "a document that is not approved can be shared");
  await host.press("[data-kind=transcript] .edit");
  await host.page.fill("#speaker-0", "Odile Martin");
  await host.page.fill(".passage textarea >> nth=0", CORRECTION);
  await host.check("transcript-editor", "dialog.editor");
  await host.page.press(".passage textarea >> nth=0", "Control+Enter");
  await host.sees("[data-kind=transcript][data-status=edited] .reader", CORRECTION);
  await host.page.route("**/*-minutes.json", addDoubts);
  await host.press(".rewrite");
  await host.press("#confirm-yes");
  await host.sees("[data-kind=minutes][data-status=edited]:has(.edit) .reader", "Odile Martin");
  await readDoubts(host);
  await host.press("[data-kind=minutes] .edit");
  await host.press(`dialog ${PASSAGE}`);
  await host.sees("dialog .entry:has(.doubt) .excerpt mark", CORRECTION);
  await host.press(".add-entry");
  await host.page.keyboard.type(CORRECTION);
  await host.check("minutes-editor", "dialog.editor");
  await host.press("#save-changes");
  await host.sees(`${MINUTES_CARD} .entry > p`, CORRECTION);
  await host.press("[data-kind=minutes] .approve");
  await host.check("approval-with-doubts", "#consequence", "2");
  await host.press("#confirm-yes");
  await host.check("approved", "[data-kind=minutes][data-status=approved]:has(.entry):not(:has(.doubt))");
  await host.page.unroute("**/*-minutes.json");
}

async function replay({ host, latecomer, models }) {
  await host.press("#open-recordings");
  await host.sees(".play");
  await host.check("minutes-failed", ".retry");
  await host.press(".new-link summary");
  await host.press("[data-file=recording] input", "Space");
  await host.press(".share");
  const sharedURL = await host.page.inputValue(".share-link input");
  models.writesMinutes = true;
  await host.press(".retry");
  await host.sees("#recordings:not(:has(.retry))");
  await host.press(".play");
  await until("the recording plays with subtitles", 5, () => host.page.$eval(".player video", (video, sentence) => {
    const cue = video.textTracks[0]?.cues[0]?.getCueAsHTML().textContent;
    return (video.currentTime > 0 && cue?.includes(sentence)) || { time: video.currentTime, cue };
  }, SENTENCE));
  await host.sees("[data-kind=transcript] .reader", SENTENCE);
  await host.check("recordings", "[data-kind=minutes] .reader", MINUTES.summary);
  await latecomer.page.goto(sharedURL);
  await latecomer.sees("[data-kind=recording]");
  assert(!(await latecomer.page.isVisible("[data-kind=minutes]")), "the link has minutes that the host has not added");
  await review(host);
  await host.press(".share-link [data-file=minutes] input", "Space");
  await host.press(".save-link");
  await host.sees(".share-link:not(:has(.save-link))");
  await latecomer.page.reload();
  await latecomer.check("shared", "[data-kind=minutes] .reader", CORRECTION);
  await latecomer.sees(".entry", /\(\d+:\d\d\)/);
  assert(!(await latecomer.page.isVisible(PASSAGE)), "a link without the transcript offers its passages");
  await host.press("[data-kind=transcript] .delete");
  await host.press("#confirm-yes");
  await host.sees("#recordings:not(:has([data-kind=transcript]))");
  await host.press(PASSAGE);
  await host.sees(".excerpt", host.texts.transcriptDeleted);
  await latecomer.page.goto(`${ORIGIN}/m/guide`);
  await latecomer.check("guide", "#guide img");
  await latecomer.page.goto(ORIGIN + await latecomer.page.getAttribute("#accessibility-status", "href"));
  await latecomer.check("statement", "#accessibility", latecomer.texts.statementNoAudit);

  await host.page.route(`${ORIGIN}/**`, (route) => route.abort());
  const [download] = await Promise.all([host.page.waitForEvent("download"), host.press("[data-kind=recording] .download")]);
  assert(download.url().startsWith("blob:") && (await readFile(await download.path())).includes("ftyp"), "no MP4 file came through the other origin");
  await host.press("[data-kind=recording] .delete");
  await host.press("#confirm-yes");
  await host.sees("#recordings:focus-within:not(:has([data-kind=recording]))");
  await host.page.unroute(`${ORIGIN}/**`);
}

async function revoke({ host, guest }) {
  await host.press("#open-settings");
  await host.press("#revoke");
  await host.press("#confirm-yes");
  await host.sees(".toast", host.texts.revoked);
  await guest.page.reload();
  await guest.check("revoked", "#outcome[data-reason=not_found]");
  await guest.press("#language");
  await guest.check("languages", "dialog[open]");
  await guest.press(`dialog [lang=${await host.page.getAttribute("html", "lang")}]`);
  await guest.sees("h1", host.texts.outcome_not_found);
  await host.press("#delete");
  await host.press("#confirm-yes");
  await host.sees("#home", host.texts.noMeetings);
  await host.press("#meet-now");
  await host.check("instant", "#meeting-name");
  await host.press("#leave");
  await host.press("#sign-out");
  await host.press("#log-out");
  await host.sees("#sign-in");
}

const together = (...steps) => (users) => Promise.all(steps.map((step) => step(users)));

const steps = {
  "the host signs in and creates a meeting": create,
  "guests ask to join while the host finds the meeting": together(browse, knock),
  "the host records, transcribes and admits a guest": admit,
  "a guest opens the panels, while the host locks the meeting": together(openPanels, lockOut),
  "the host moderates and ends the meeting": together(moderate, knockAgain),
  "the host plays the recording and reads the transcript and minutes": replay,
  "the host revokes the link, deletes the meeting, starts an instant one and signs out": revoke,
  "no screen has an accessibility fault": ({ findings }) => assert(findings.size === 0, [...findings].join("\n")),
};

const walk = (hostLanguage, guestLanguage) => ({
  name: `screens-${hostLanguage}`,
  cases: [
    { name: "a node starts with sign-in, dial-in and subtitles", seconds: 30, vital: true, run: (ctx) => start(ctx, hostLanguage, guestLanguage) },
    ...Object.entries(steps).map(([name, step]) => ({ name, seconds: 30, vital: true, run: async (ctx) => step(ctx.screens) })),
  ],
});

const PAIRS = [["en", "fr"], ["nl", "de"], ...SCREENSHOTS ? [["fr", "en"], ["de", "nl"]] : []];

export default PAIRS.map((languages) => walk(...languages));
