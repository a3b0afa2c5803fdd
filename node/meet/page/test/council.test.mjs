// The state of the page's polls, votes and councils.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { csv } from "../state/csv.js";
import { Ballots } from "../state/polls/ballots.js";
import { Draft } from "../state/polls/draft.js";
import { Electorate, setVoter } from "../state/polls/electorate.js";
import { Polls } from "../state/polls/polls.js";
import { receiptOf } from "../state/polls/receipts.js";
import { Recorder } from "../state/polls/recorder.js";
import { keyOf } from "../state/polls/results.js";
import { Terms } from "../state/polls/terms.js";
import { t as text } from "../../../web/page/i18n.js";
import { closePanel, openPanel } from "../../../web/page/state/panels.js";
import { fakeMemory, startCall } from "./meetcall.mjs";

const VOTE = {
  id: "v", kind: "secret", question: "Q", state: "open", opened: "2026-01-01T10:00:00Z", ballots: [{ number: 3 }],
};

test("an unconfirmed ballot is repeated unchanged, also after a reload, and gets the page's own receipt", async () => {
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
  assert.deepEqual(last.of(VOTE),
    [{ number: 3, state: "counted", receipt: await receiptOf(sent[0].nonce), choice: 1 }]);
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
  sessionStorage.clear(); // each test is a new tab, without the ballots of another
  const world = startCall(t), polls = new Polls(world.client, world.call);
  async function publish(current) {
    Object.assign(world.client.routes, { "/polls": { current }, "/polls?all": { current }, "/polls/v": current });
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
  t.mock.method(crypto.subtle, "digest", async () => new ArrayBuffer(32)); // the real one needs real time
  await pass(2000);
  assert.equal(polls.notice, undefined);
  const receipts = polls.ballots.receipts(VOTE);
  await publish({ ...VOTE, state: "closed", receipts, counts: [1, 0, 0] });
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

test("an electorate starts as the server's proposal", () => {
  const people = ["user", "guest", "phone"].map((kind) => ({ id: kind, name: kind, kind }));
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

test("a receipt is the server's", async () => {
  assert.equal(await receiptOf("a nonce of twenty characters"), "EV2R7AH3XJWD"); // see TestReceipt in Go
});

test("a refused ballot can be cast again, with another choice", async () => {
  const sent = [], answers = [new ApiError("held"), null];
  const ballots = new Ballots(async (_, body) => {
    sent.push(body.choice);
    if (answers[0]) throw answers.shift();
  }, fakeMemory());
  await ballots.cast(VOTE, VOTE.ballots[0], 0);
  assert.deepEqual([ballots.describe(VOTE), ballots.blank(VOTE)], [[text("voteRefused")], VOTE.ballots]);
  await ballots.cast(VOTE, VOTE.ballots[0], 1);
  assert.deepEqual([sent, ballots.describe(VOTE), ballots.blank(VOTE)], [[0, 1], [text("voteCounted")], []]);
});

for (const [fraud, resultOf] of Object.entries({
  none: (code) => ({ counts: [0, 1, 0], receipts: [{ code, choice: 1 }] }),
  "a changed choice": (code) => ({ counts: [1, 0, 0], receipts: [{ code }] }),
  "another voter's receipt": () => ({ counts: [0, 1, 0], receipts: [{ code: "R", choice: 1 }] }),
  "wrong totals": (code) => ({ counts: [1, 0, 0], receipts: [{ code, choice: 1 }] }),
})) {
  test(`the page checks its secret ballot, also after the next vote has opened: ${fraud}`, async (t) => {
    const { call, client, polls, pass } = await startPolls(t), closed = { ...VOTE, state: "closed" };
    client.routes["/polls/v/ballot"] = async ({ nonce }) => {
      client.routes["/polls/v"] = { ...closed, ...resultOf(await receiptOf(nonce)) };
      return { receipt: "R" };
    };
    await polls.cast(VOTE, VOTE.ballots[0], 1);
    client.routes["/polls?all"] = { current: { ...VOTE, id: "next", opened: "2026-01-01T11:00:00Z" },
      others: [closed] };
    call.update(openPanel, "polls");
    await pass(100);
    assert.deepEqual([polls.agenda.state.polls.map(keyOf), polls.verified(closed)], [[keyOf(VOTE)], fraud === "none"]);
  });
}

test("a secret vote only closes without a warning if the server has all its ballots", async (t) => {
  const { client, polls } = await startPolls(t), shown = { ...VOTE, turnout: 1, electorate: 4 };
  client.routes["/polls?all"] = { current: { ...shown, turnout: 3 } };
  assert.deepEqual([(await polls.agenda.closeIfSafe(shown)).turnout, client.takePosts()], [3, []]);
  client.routes["/polls?all"].current.turnout = 4;
  assert.deepEqual([await polls.agenda.closeIfSafe(shown), client.takePosts()], [undefined, [["/polls/v/close", {}]]]);
});

test("a poll that is opened in a group stays there by default", () => {
  const termsOf = (kind, place) => {
    const terms = new Terms({ kind }, place);
    return [terms.state.audience, terms.audiences.join()];
  };
  assert.deepEqual(termsOf("secret", { groupsOpen: true, inGroup: true }), ["room", "everyone,room,voters"]);
  assert.deepEqual(termsOf("quick", { groupsOpen: true }), ["everyone", "everyone,room"]);
});

test("the clerk's votes are those of members in the room who have not voted", () => {
  const roll = [0, 1, 2, 3].map((number) => ({ number, in_room: number > 0, voted: false }));
  const vote = { kind: "roll_call", state: "open", roll }, recorder = new Recorder();
  recorder.toggle(roll[1], 1);
  recorder.toggle(roll[2], 2);
  recorder.toggle(roll[2], 2);
  recorder.fill(vote, 0);
  roll[3].voted = true;
  assert.deepEqual(recorder.request(vote).ballots, [{ number: 1, choice: 1 }, { number: 2, choice: 0 }]);
  assert.deepEqual(recorder.request({ ...vote, kind: "secret" }).ballots, []);
});

test("no cell of a CSV file starts a formula, whichever separator the spreadsheet expects", () => {
  const cells = ["a;=1+1;", "b,+cmd", 'c;"@x', "d; -1", "=e", "Jean-Luc, maire"];
  for (const written of [",", ";"]) {
    const read = csv([cells], written).slice(1).split(/[,;]/).map((cell) => cell.replace(/^[ "]+/, ""));
    assert.deepEqual(read.filter((cell) => /^[=+\-@]/.test(cell)), []);
  }
  assert.match(csv([cells], ","), /"Jean-Luc, maire"/);
});
