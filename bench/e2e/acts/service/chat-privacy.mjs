// A jury deliberates while its candidate is out of the room. The candidate uses the browser under test.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { say, shows } from "../../lib/meetingservice.mjs";
import { arrive, fillIn, join, press, setUp } from "../../lib/pageactions.mjs";

/** In ms. The page loads the history a second time 2 s after it has joined. */
const LAST_LOAD = 3000;
/** In ms, of a page in the waiting room. */
const TWO_POLLS = 4000;

const chatOf = (page) => page.$$eval("#messages .body", (rows) => rows.map((row) => row.textContent).join());
const reads = (page, texts) =>
  until(`the chat has ${texts}`, 10, async () => await chatOf(page) === texts || chatOf(page));

/** Waits until the candidate is gone, writes a message, and waits until the node has confirmed it. */
async function sayWithoutHer({ chair }, text) {
  await until("the chair is alone", 10, () => chair.$eval("#people-count", (count) => count.textContent === "1"));
  await say(chair, text);
  await until(`"${text}" is confirmed`, 10, () => chair.$$eval("#messages [data-delivery=sent] .body",
    (rows, text) => rows.at(-1)?.textContent === text, text));
}

/** Writes a message, and checks the candidate's whole chat. */
async function welcome(ctx, text) {
  await shows(ctx.candidate, "#leave");
  await sleep(LAST_LOAD);
  await say(ctx.chair, text);
  ctx.allowed.push(text);
  await reads(ctx.candidate, ctx.allowed.join());
}

/** Presses one of the actions on the candidate in the chair's participant list. */
async function order({ chair }, label) {
  await press(chair, "#people-list button[aria-label*=candidate]");
  await shows(chair, "#people-list .actions button", label);
  await chair.$$eval("#people-list .actions button",
    (all, label) => all.find((b) => b.textContent.startsWith(label)).click(), label);
}

async function start(ctx, browser) {
  const cluster = { regions: ["paris", "lyon", "brest"], room: { departure_timeout_s: 1 } };
  const { tested, other, hostURL, deployment, meeting } = await setUp(ctx, browser, "link", cluster);
  const guestURL = deployment.nodes.lyon.page + meeting.guest;
  ctx.chair = await join(await arrive(ctx, other, "chair", hostURL));
  await press(ctx.chair, "#people-toggle");
  ctx.candidate = await join(await arrive(ctx, tested, "candidate", guestURL));
  ctx.allowed = [];
  await welcome(ctx, "welcome");
}

async function waitOutside(ctx) {
  const { chair, candidate } = ctx;
  await press(candidate, "#microphone.off");
  await shows(candidate, "#microphone:not(.off)");
  await order(ctx, "Send to the waiting room");
  await shows(candidate, "#waiting[data-reason=held]", "wait here");
  await sayWithoutHer(ctx, "first vote");
  await shows(chair, "#waiting-list .admit", "Bring back");
  await Promise.all([chair, candidate].map((page, i) => page.screenshot({ path: `${ctx.out}/jury-${i}.png` })));
  await press(chair, "#waiting-list .admit");
  await welcome(ctx, "thanks for waiting");
  await shows(candidate, "#microphone.off");
}

async function reload(ctx) {
  await ctx.candidate.reload();
  await sayWithoutHer(ctx, "are you there?");
  ctx.allowed.push("are you there?");
  await join(await fillIn(ctx.candidate, "candidate"));
  await welcome(ctx, "there you are");
}

async function leave(ctx) {
  await press(ctx.candidate, "#leave");
  await sayWithoutHer(ctx, "second vote");
  await press(ctx.candidate, "#rejoin", "#go");
  await welcome(ctx, "one more question");
}

async function remove(ctx) {
  await order(ctx, "Remove");
  await press(ctx.chair, "#confirm-yes");
  await shows(ctx.candidate, "#outcome[data-reason=removed]");
  await sayWithoutHer(ctx, "third vote");
  await press(ctx.chair, "#removed-list .readmit");
  await shows(ctx.chair, "#notice", "can join again");
  await press(ctx.candidate, "#rejoin", "#go");
  await welcome(ctx, "the result");
  assert((await chatOf(ctx.chair)).match(/vote/g).length === 3, "the chair lacks a part of the chat");
}

async function adjourn(ctx) {
  const { chair, candidate, office } = ctx;
  await order(ctx, "Send to the waiting room");
  await shows(chair, "#restrictions", "new guests must be admitted");
  await press(chair, "#leave");
  await shows(chair, "#consequence", "even if everyone leaves");
  await chair.screenshot({ path: `${ctx.out}/jury-leaves.png` });
  await press(chair, "#just-leave");
  const admin = new URL(office.deployment.nodes.paris.admin).host;
  const rooms = () => cli(ctx.binary, "room", "list", "--admin", admin);
  await until("the room closes", 30, async () => !(await rooms()).includes(office.meeting.room));
  await sleep(TWO_POLLS);
  await shows(candidate, "#waiting[data-reason=held]");
  await press(chair, "#rejoin", "#go", "#waiting-open");
  await shows(chair, "#waiting-list", "candidate");
  await press(chair, "#waiting-list .admit");
  await shows(candidate, "#leave");
}

export default (browser) => ({
  name: `service-chat-privacy-${browser}`, allow: { reconnects: ["candidate", "chair"] },
  cases: [
    { name: "the candidate reads the chat", seconds: 60, vital: true, run: (ctx) => start(ctx, browser) },
    { name: "she returns from the waiting room muted, without its chat", seconds: 40, vital: true, run: waitOutside },
    { name: "she catches up after a reload", seconds: 40, vital: true, run: reload },
    { name: "she does not read what was written after she left", seconds: 40, vital: true, run: leave },
    { name: "she does not read what was written after her removal", seconds: 40, run: remove },
    { name: "she still waits after the jury has left and the room has closed", seconds: 70, run: adjourn },
  ],
});
