// The state of the page's groups and votes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../../../node/meet/page/client/api.js";
import { Countdown } from "../../../node/meet/page/state/groups/countdown.js";
import { Groups } from "../../../node/meet/page/state/groups/groups.js";
import { MAIN_ROOM, assign, groupOf } from "../../../node/meet/page/state/groups/layout.js";
import { Planner, assignable, setCount, setMode, setPeople } from "../../../node/meet/page/state/groups/planner.js";
import { Ballots } from "../../../node/meet/page/state/polls/ballots.js";
import { Draft } from "../../../node/meet/page/state/polls/draft.js";
import { Electorate, setVoter } from "../../../node/meet/page/state/polls/electorate.js";
import { Polls } from "../../../node/meet/page/state/polls/polls.js";
import { t as text } from "../../../node/web/page/i18n.js";
import { closePanel, openPanel } from "../../../node/web/page/state/panels.js";
import { role, startCall } from "./meetcall.mjs";

const guests = (count) => Array.from({ length: count }, (_, i) => ({ id: `guest-${i}`, role: "guest" }));
const sizesOf = (planner) => planner.request.groups.map(({ members }) => members.length);

test("random groups are even and have no host, and a latecomer moves nobody", () => {
  const planner = new Planner(undefined, () => 0.5);
  const seats = () => guests(7).map(({ id }) => groupOf(planner.state, id));
  planner.update(setPeople, [{ id: "host-x", role: "host" }, { id: "", role: "" }, ...guests(7)]);
  for (const typed of ["3", "", "51", "1.5"]) planner.update(setCount, typed);
  assert.deepEqual(sizesOf(planner), [3, 2, 2]);
  const before = seats();
  planner.update(setPeople, guests(8));
  assert.deepEqual([sizesOf(planner), seats()], [[3, 3, 2], before]);
});

test("assigning by hand starts from the random groups, and a free choice only lists callers", () => {
  const planner = new Planner(undefined, () => 0), caller = { id: "phone-x", role: "phone" };
  planner.update(setPeople, [...guests(3), caller]);
  planner.update(setMode, "hand");
  planner.update(assign, "guest-0", MAIN_ROOM);
  assert.deepEqual(sizesOf(planner), [1, 2]);
  planner.update(setMode, "choose");
  assert.deepEqual([sizesOf(planner), assignable(planner.state), planner.request.choose], [[0, 0], [caller], true]);
});

test("a plan's member keeps their group as a host, until that group goes", () => {
  const planner = new Planner({ groups: [{ name: "A", members: [] }, { name: "B", members: [{ id: "user-x" }] }] });
  assert.equal(groupOf(planner.state, "host-x"), 1);
  planner.update(setCount, "1");
  assert.equal(groupOf(planner.state, "host-x"), MAIN_ROOM);
  assert.deepEqual(planner.request.groups, [{ name: "A", members: [] }]);
});

test("the countdown warns once, and again after an extension", async (t) => {
  const { clock, pass } = startCall(t), warnings = [];
  const countdown = new Countdown(() => warnings.push(clock.now), () => clock.now);
  countdown.reset(61_500);
  await pass(2000);
  countdown.reset(59_500);
  assert.equal(countdown.state.seconds, 60);
  countdown.reset(61_000);
  await pass(70_000);
  assert.deepEqual([warnings, countdown.state.seconds], [[1500, 3000], 0]);
});

test("a host gets a planner while the panel is open, and hears each call for help once", async (t) => {
  const { call, client, pass, takeTones } = startCall(t, role("host"));
  const overview = client.routes["/groups"] = { groups: [], own: "", left_ms: 0 };
  client.routes["/groups?people"] = () => ({ ...overview, people: guests(2) });
  const groups = new Groups(client, call);
  await pass();
  assert.equal(groups.state.planner, undefined);
  call.update(openPanel, "groups");
  await pass(100);
  assert.deepEqual(sizesOf(groups.state.planner), [1, 1]);
  overview.groups = [{ id: "a", name: "A", help: true }];
  await pass(6000);
  assert.deepEqual([groups.state.planner, takeTones()], [undefined, ["knock"]]);
});

test("when the groups close, a participant loses their panel and the hosts' message", async (t) => {
  const { call, client, pass, takeTones } = startCall(t);
  const overview = client.routes["/groups"] = { groups: [{ id: "a", name: "A", help: true }], own: "a", left_ms: 0 };
  const groups = new Groups(client, call);
  await pass();
  call.update(openPanel, "groups");
  groups.announced({ from: "Ada", text: "Five minutes" });
  assert.match(groups.state.message, /Five minutes/);
  assert.deepEqual([call.state.panel, takeTones()], ["groups", ["message"]]);
  overview.groups = [];
  groups.announced({});
  await pass(100);
  assert.deepEqual([call.state.panel, groups.state.message, call.notices], ["", "", [text("groupsOver")]]);
});

const VOTE = {
  id: "v", kind: "secret", question: "Q", state: "open", opened: "2026-01-01T10:00:00Z", ballots: [{ number: 3 }],
};

function fakeMemory() {
  const stored = new Map();
  return { get: (key) => stored.get(key) ?? null, set: (key, value) => stored.set(key, value) };
}

test("an unconfirmed ballot is repeated unchanged, also after a reload, and its choice is then forgotten", async () => {
  const memory = fakeMemory(), sent = [], [ballot] = VOTE.ballots;
  const answers = [new ApiError("unavailable"), new ApiError("unreachable"), { receipt: "R" }];
  const post = async (_, body) => {
    sent.push(body);
    if (answers[0] instanceof Error) throw answers.shift();
    return answers.shift();
  };
  await new Ballots(post, memory).cast(VOTE, ballot, 1);
  const reloaded = new Ballots(post, memory);
  await reloaded.cast(VOTE, ballot, 2);
  await Promise.all([reloaded.settle(VOTE), reloaded.settle(VOTE)]);
  const last = new Ballots(post, memory);
  await last.settle(VOTE);
  assert.deepEqual(sent, Array(3).fill({ number: 3, choice: 1, nonce: sent[0].nonce }));
  assert.deepEqual(last.of(VOTE), [{ number: 3, state: "counted", receipt: "R" }]);
  assert.equal(memory.get(`ballots.v.${VOTE.opened}`), JSON.stringify(last.of(VOTE)), "earlier releases use this key");
});

test("each ballot is blank or has a line that says what became of it", async () => {
  const vote = { ...VOTE, ballots: [{ number: 1 }, { number: 2, proxy_for: "Bob" }, { number: 3, cast: true }] };
  const ballots = new Ballots(() => Promise.reject(new ApiError("poll_closed")), fakeMemory());
  const sent = ballots.cast(vote, vote.ballots[0], 0);
  assert.deepEqual(ballots.describe(vote), [text("voteSending"), text("voteCastElsewhere")]);
  await sent;
  assert.deepEqual([ballots.describe(vote)[0], ballots.blank(vote)], [text("error_poll_closed"), [vote.ballots[1]]]);
  assert.deepEqual(ballots.blank({ ...vote, state: "closing" }), []);
});

async function startPolls(t) {
  const world = startCall(t), polls = new Polls(world.client, world.call);
  async function publish(current) {
    world.client.routes["/polls"] = { current };
    polls.announced();
    await world.pass(100);
  }
  await world.pass();
  await publish(VOTE);
  return { ...world, polls, publish };
}

test("a vote's notice follows the user's ballot, which is retried until it is confirmed", async (t) => {
  const { client, polls, publish, pass, takeTones } = await startPolls(t), question = { question: "Q" };
  assert.deepEqual([polls.notice.text, takeTones()], [text("voteIsOpen", question), ["knock"]]);
  await pass(10_000);
  client.routes["/polls/v/ballot"] = new ApiError("unreachable");
  await polls.cast(VOTE, VOTE.ballots[0], 0);
  assert.equal(polls.notice.text, text("voteUnconfirmed"));
  client.routes["/polls/v/ballot"] = { receipt: "R" };
  await pass(2000);
  assert.equal(polls.notice, undefined);
  await publish({ ...VOTE, state: "closed" });
  assert.equal(polls.notice.text, text("pollHasResult", question));
  await pass(30_000);
  assert.deepEqual([polls.notice, takeTones()], [undefined, []]);
});

test("a result that the user has seen is no longer announced, and an empty panel closes", async (t) => {
  const { call, polls, publish } = await startPolls(t);
  await publish({ ...VOTE, state: "closed" });
  call.update(openPanel, "polls");
  call.update(closePanel);
  assert.equal(polls.notice, undefined);
  call.update(openPanel, "polls");
  await publish(null);
  assert.equal(call.state.panel, "");
});

test("a node that is behind neither brings back an earlier poll nor reopens this one", async (t) => {
  const { polls, publish } = await startPolls(t);
  await publish({ ...VOTE, id: "earlier", opened: "2026-01-01T09:00:00Z" });
  assert.equal(polls.state.current.id, "v");
  await publish({ ...VOTE, state: "closed" });
  await publish(VOTE);
  assert.equal(polls.state.current.state, "closed");
});

test("an electorate starts as the previous one, or else with those who are identified", () => {
  const people = ["user", "guest", "phone"].map((kind) => ({ id: kind, name: kind, kind }));
  assert.deepEqual(new Electorate({ people, voters: [], proxies: [] }).request.voters, ["user"]);
  const proxies = [{ for: "Ada", holder: "guest" }, { for: "Bob", holder: "absent" }];
  const electorate = new Electorate({ people, voters: ["phone", "absent"], proxies });
  electorate.update(setVoter, "guest", true);
  assert.deepEqual(electorate.request,
    { voters: ["guest", "phone"], proxies: [proxies[0], { for: "Bob", holder: "" }] });
});

test("a quick poll needs two to nine choices, and a vote has none", () => {
  const choicesOf = (kind, ...choices) => new Draft({ kind, choices }).request?.choices;
  assert.deepEqual([choicesOf("quick", " a ", "", "b"), choicesOf("secret", "a")], [["a", "b"], []]);
  for (const invalid of [["a"], Array(10).fill("a"), ["a", "b".repeat(101)]]) {
    assert.equal(choicesOf("quick", ...invalid), undefined);
  }
});
