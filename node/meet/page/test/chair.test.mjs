// How the chair prepares, opens and closes polls and votes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { t as text } from "../../../web/page/i18n.js";
import {
  acceptAudience, conflictsOf, discardDraft, editFields, resolveConflicts, valuesOf,
} from "../../../web/page/state/drafts.js";
import { ApiError } from "../client/api.js";
import { rollOf, setTakingPart } from "../state/council/council.js";
import { removePoll } from "../state/polls/agenda.js";
import { startArchive } from "../state/polls/archive.js";
import { missingBallots, recordAndClose } from "../state/polls/closing.js";
import { changePoll, createPoll, editorForm, hasValidChoices, strandedEdits } from "../state/polls/draft.js";
import { chooseVoters, editProxy, openForVoters, proxiesOf, readProposal, votersOf } from "../state/polls/electorate.js";
import { startCouncilFor } from "../state/polls/members.js";
import { noticeOf, ownPendingInPolls, pendingAtEnd } from "../state/polls/polls.js";
import { describeLostTicks, recordTicks, tickRest, ticked, toggleTick } from "../state/polls/recorder.js";
import { audiencesOf, openPoll, termsForm, termsOf } from "../state/polls/terms.js";
import { role } from "./meetcall.mjs";
import { startVoting } from "./votes.mjs";

const HOST = role("host"), MAIN_ROOM = { groupsOpen: false, group: "" };
const PREPARED = { id: "p", kind: "quick", question: "Day?", choices: ["Monday", "Friday"], state: "draft" };

/** Ada is connected, and the others are in the room. choices has the ballots so far, by their number. */
function rollCall(choices = {}, state = "open") {
  const roll = ["Ada", "Bob", "Cy", "Di"].map((name, number) => ({
    number, name, in_room: number > 0, voted: number in choices, choice: state === "closed" ? choices[number] : undefined,
  }));
  const turnout = Object.keys(choices).length;
  return { id: "v", kind: "roll_call", question: "Q", state, opened: "2026-01-01T10:00:00Z", electorate: 4, turnout, roll };
}

/** The chair has ticked Bob against, and Cy and Di for. */
async function startTicked(t) {
  const vote = rollCall(), tab = await startVoting(t, vote, HOST), [, bob, cy] = vote.roll;
  for (const [voter, choice] of [[bob, 1], [cy, 2], [cy, 2]]) tab.polls.update(toggleTick, vote, voter, choice);
  tab.polls.update(tickRest, vote, 0);
  return tab;
}

test("closing names the ticks, which survive a reload, and those who have yet to vote", async (t) => {
  const tab = await startTicked(t), vote = rollCall();
  tab.polls.update(toggleTick, vote, vote.roll[3], 0);
  await tab.reload();
  const pending = [
    "Ballots cast: 0 of 4", text("votePendingTicks", { n: 2, names: "Bob · Cy" }),
    text("votePendingInRoom", { n: 1, names: "Di" }), "Yet to vote (1): Ada",
  ];
  assert.deepEqual(missingBallots(tab.state, tab.state.current), pending);
  assert.deepEqual(pendingAtEnd(tab.state), ["Still open: Q", ...pending]);
  assert.deepEqual(ownPendingInPolls(tab.state), ["2 ticked votes are not recorded yet."]);
  assert.deepEqual(missingBallots(tab.state, rollCall([0, 0, 0, 0])), []);
});

test("a secret vote has no ticks, and names everyone who has yet to vote", async (t) => {
  const { state } = await startTicked(t), secret = { ...rollCall({ 0: 1 }), kind: "secret" };
  assert.deepEqual(missingBallots(state, secret), ["Ballots cast: 1 of 4", "Yet to vote (3): Bob · Cy · Di"]);
});

test("a vote only closes once the ticks of those who have not voted have arrived", async (t) => {
  const tab = await startTicked(t), { client, polls } = tab, vote = rollCall({ 3: 0 });
  await tab.publish(vote);
  const record = ["/polls/v/record", { ballots: [{ number: 1, choice: 1 }, { number: 2, choice: 0 }], nonce: "n" }];
  client.routes["/polls/v/record"] = new ApiError("unavailable");
  await assert.rejects(polls.perform(recordAndClose, vote, "n"), /unavailable/);
  assert.deepEqual([client.takePosts(), ticked(tab.state, vote).length], [[record], 2]);
  client.routes["/polls/v/record"] = { already_voted: [] };
  await polls.perform(recordAndClose, vote, "n");
  assert.deepEqual(client.takePosts(), [record, ["/polls/v/close", {}]]);
  await tab.publish(rollCall({ 1: 1, 2: 0, 3: 0 }, "closed"));
  assert.deepEqual(tab.state.drafts, {}, "Di has voted as she was ticked");
});

test("a tick for a member who had voted is not taken for recorded", async (t) => {
  const tab = await startTicked(t), vote = rollCall({ 1: 0, 2: 0, 3: 0 });
  tab.client.routes["/polls/v/record"] = { already_voted: [1] };
  tab.client.routes["/polls?all"] = { current: vote };
  await tab.polls.perform(recordTicks, vote, "n");
  assert.equal(describeLostTicks(tab.state, vote), text("voteRecordedAlready", { names: "Bob (Against)" }));
});

test("the chair learns which ticks another chair's closing has lost, even after the next vote has opened", async (t) => {
  const tab = await startTicked(t), closed = rollCall({ 1: 0, 2: 0 }, "closed");
  tab.client.routes["/polls/v"] = new ApiError("unavailable");
  await tab.publish({ ...rollCall(), id: "next", opened: "2026-01-01T11:00:00Z" }, [closed]);
  await tab.reload();
  tab.client.routes["/polls/v"] = closed;
  await tab.pass(2100);
  assert.equal(noticeOf(tab.state).text, text("voteTicksLostNotice", { question: "Q" }));
  assert.equal(describeLostTicks(tab.state, closed), text("voteTicksLost", { names: "Bob (Against), Di (For)" }));
});

test("a cancelled vote takes its ticks with it", async (t) => {
  const tab = await startTicked(t);
  await tab.publish({ ...rollCall({}, "closed"), outcome: "cancelled" });
  assert.deepEqual(tab.state.drafts, {});
});

async function startPrepared(t) {
  const tab = await startVoting(t, null, HOST);
  await tab.showPanel();
  await tab.publish(null, [PREPARED]);
  const form = () => editorForm(tab.state, PREPARED);
  return Object.assign(tab, { form, edit: (fields) => tab.polls.update(editFields, form(), fields) });
}

test("a quick poll needs two to nine choices, and a vote has none", () => {
  const isValid = (kind, ...choices) => hasValidChoices({ kind, choices: choices.join("\n") });
  assert.deepEqual([isValid("quick", " a ", "", "b"), isValid("secret", "a")], [true, true]);
  for (const invalid of [["a"], Array(10).fill("a"), ["a", "b".repeat(101)]]) assert.ok(!isValid("quick", ...invalid));
});

test("a new poll that was started in the call is finished in the settings", async (t) => {
  const { polls, client, context, state } = await startPrepared(t);
  polls.update(editFields, editorForm(state), { question: "Tea?", choices: " Yes \n\nNo" });
  const archive = startArchive(context);
  await archive.perform(createPoll, "id");
  assert.deepEqual(client.takePosts(), [["/polls", { id: "id", kind: "quick", question: "Tea?", choices: ["Yes", "No"] }]]);
  assert.deepEqual(archive.state.drafts, {});
});

test("an edit sends only its changes, and shows another host's change to the same field", async (t) => {
  const tab = await startPrepared(t), { client, polls, form } = tab;
  tab.edit({ question: "Mine?" });
  client.routes["/polls"] = new ApiError("poll_changed");
  client.routes["/polls?all"] = { current: null, others: [{ ...PREPARED, question: "Theirs?", kind: "secret" }] };
  await assert.rejects(polls.perform(changePoll, PREPARED), /poll_changed/);
  await tab.pass();
  assert.deepEqual(conflictsOf(tab.state, form()), ["question"]);
  await assert.rejects(polls.perform(changePoll, PREPARED), /draftConflict/);
  polls.update(resolveConflicts, form(), "mine");
  client.routes["/polls"] = null;
  await polls.perform(changePoll, PREPARED);
  assert.deepEqual(client.takePosts().map(([, body]) => body),
    ["Day?", "Theirs?"].map((question) => ({ id: "p", question: "Mine?", seen: { question } })));
});

test("a node of v1.4.0 gets the whole poll", async (t) => {
  const { client, polls, edit } = await startPrepared(t);
  edit({ question: "When?" });
  client.routes["/polls"] = ({ kind }) => (kind ? null : new ApiError("invalid"));
  await polls.perform(changePoll, PREPARED);
  assert.deepEqual(client.takePosts().at(-1)[1],
    { id: "p", kind: "quick", question: "When?", choices: PREPARED.choices, seen: { question: "Day?" } });
});

test("an edit stays in view if its poll is opened, and a result is not deleted as a prepared poll", async (t) => {
  const tab = await startPrepared(t);
  tab.edit({ question: "When?" });
  assert.deepEqual(strandedEdits(tab.state), []);
  await tab.publish({ ...PREPARED, state: "closed", opened: "2026-01-01T10:00:00Z" });
  assert.deepEqual(strandedEdits(tab.state).map((form) => valuesOf(tab.state, form)), [{ question: "When?" }]);
  tab.client.routes["/polls/p?draft"] = new ApiError("poll_opened");
  await assert.rejects(tab.polls.perform(removePoll, PREPARED), /poll_opened/);
});

test("a poll that is opened in a group stays there by default", () => {
  const audiences = (kind, group) => {
    const opening = { poll: { kind }, place: { groupsOpen: true, group } };
    return [termsOf({ drafts: {} }, opening).audience, audiencesOf(opening).join()];
  };
  assert.deepEqual(audiences("secret", "a"), ["room", "everyone,room,voters"]);
  assert.deepEqual(audiences("quick", ""), ["everyone", "everyone,room"]);
});

test("terms that were chosen for a group need the chair's consent in the main room", async (t) => {
  const { polls, client } = await startPrepared(t), opening = { poll: PREPARED, place: MAIN_ROOM };
  polls.update(editFields, termsForm({ poll: PREPARED, place: { groupsOpen: true, group: "a" } }), { audience: "room" });
  await assert.rejects(polls.perform(openPoll, opening), /draftAudience/);
  polls.update(acceptAudience, termsForm(opening));
  await polls.perform(openPoll, opening);
  const seen = { kind: "quick", question: "Day?", choices: PREPARED.choices };
  assert.deepEqual(client.takePosts(), [["/polls/p/open", { audience: "everyone", majority: "", seen }]]);
});

test("an electorate starts as the server's proposal, and the chair's changes survive a reload", async (t) => {
  const tab = await startPrepared(t), opening = { poll: PREPARED, place: MAIN_ROOM };
  const people = ["user", "guest", "phone"].map((kind) => ({ id: kind, name: kind, kind }));
  const proxies = [{ for: "Ada", holder: "guest" }, { for: "Bob", holder: "absent" }];
  tab.client.routes["/voters"] = { people, voters: ["phone", "absent"], proxies };
  await tab.polls.perform(readProposal);
  assert.deepEqual(votersOf(tab.state, opening), ["phone"]);
  tab.polls.update(chooseVoters, opening, [people[1]], () => true);
  tab.polls.update(editProxy, opening, proxiesOf(tab.state, opening)[0].key, { for: "Ava" });
  await tab.reload();
  await tab.polls.perform(readProposal);
  await tab.polls.perform(openForVoters, opening);
  const [[, sent]] = tab.client.takePosts();
  assert.deepEqual([sent.voters, sent.proxies, tab.state.drafts],
    [["guest", "phone"], [{ for: "Ava", holder: "guest" }, { for: "Bob", holder: "" }], {}]);
});

test("a member who takes no part in a vote stays out of it after a reload, until the chair discards that", async (t) => {
  const tab = await startPrepared(t), opening = { poll: PREPARED, place: MAIN_ROOM }, closed = new AbortController();
  const sitting = { members: [], rules: {} };
  Object.assign(tab.client.routes, { "/council?not_taking_part=": sitting, "/council?not_taking_part=4": sitting });
  startCouncilFor({ ...tab.context, signal: closed.signal }, tab.polls, opening).update(setTakingPart, 4, false);
  closed.abort();
  await tab.reload();
  const council = startCouncilFor(tab.context, tab.polls, opening);
  assert.deepEqual(rollOf(council.state).not_taking_part, [4]);
  tab.polls.update(discardDraft, termsForm(opening));
  await tab.pass();
  assert.deepEqual([rollOf(council.state).not_taking_part, tab.state.drafts], [[], {}]);
});

test("the open panel follows another host's polls, and an edit that they have saved too does not return", async (t) => {
  const tab = await startVoting(t, null, HOST);
  await tab.showPanel();
  await tab.pass(5000);
  async function prepare(question) {
    tab.client.routes["/polls?all"] = { current: null, others: [{ ...PREPARED, question }] };
    await tab.pass(2100);
    return valuesOf(tab.state, editorForm(tab.state, PREPARED)).question;
  }
  assert.equal(await prepare("Week?"), "Week?");
  tab.polls.update(editFields, editorForm(tab.state, PREPARED), { question: "Hour?" });
  assert.deepEqual([await prepare("Hour?"), await prepare("Month?")], ["Hour?", "Month?"]);
});
