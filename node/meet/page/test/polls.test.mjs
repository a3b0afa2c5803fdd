// A participant's polls and ballots.
import assert from "node:assert/strict";
import { test } from "node:test";
import { tabMemory } from "../../../web/page/browser/storage.js";
import { t as text } from "../../../web/page/i18n.js";
import { editFields, valuesOf } from "../../../web/page/state/drafts.js";
import { closePanel } from "../../../web/page/state/panels.js";
import { ApiError } from "../client/api.js";
import { csv } from "../state/csv.js";
import {
  ballotForm, blankBallots, castBallot, describeBallots, entriesOf, receiptsOf, retryBallots,
} from "../state/polls/ballots.js";
import { isVerified, noticeOf } from "../state/polls/polls.js";
import { receiptOf } from "../state/polls/receipts.js";
import { keyOf } from "../state/polls/results.js";
import { startVoting } from "./votes.mjs";

const VOTE = {
  id: "v", kind: "secret", question: "Q", state: "open", opened: "2026-01-01T10:00:00Z", ballots: [{ number: 3 }],
};
const WITH_PROXY = { ...VOTE, kind: "roll_call", ballots: [{ number: 1 }, { number: 2, proxy_for: "Bob" }] };

const choose = ({ polls, state: { current } }, choice, index = 0) =>
  polls.update(editFields, ballotForm(current, current.ballots[index]), { choice: String(choice) });

function cast(tab, choice, index = 0) {
  const { current } = tab.state;
  choose(tab, choice, index);
  return tab.polls.perform(castBallot, current, current.ballots[index], `nonce of ${choice}`);
}

/** The real one needs real time. */
const mockDigest = (t) => t.mock.method(crypto.subtle, "digest", async () => new ArrayBuffer(32));
const describe = ({ state }) => describeBallots(state, state.current);

test("an unconfirmed ballot is repeated unchanged, also after a reload, and gets the page's own receipt", async (t) => {
  const tab = await startVoting(t, VOTE), { client } = tab;
  client.routes["/polls/v/ballot"] = new ApiError("unavailable");
  await cast(tab, 1);
  await tab.reload();
  await cast(tab, 2);
  client.routes["/polls/v/ballot"] = { receipt: "R" };
  await Promise.all([tab.polls.perform(retryBallots, VOTE), tab.polls.perform(retryBallots, VOTE)]);
  await tab.reload();
  const sent = client.takePosts().map(([, body]) => body), entries = entriesOf(tab.state, VOTE);
  assert.deepEqual(sent, Array(4).fill({ number: 3, choice: 1, nonce: "nonce of 1" }));
  assert.deepEqual(entries, [{ number: 3, state: "counted", receipt: await receiptOf("nonce of 1"), choice: 1 }]);
  assert.equal(tabMemory.get(`ballots.v.${VOTE.opened}`), JSON.stringify(entries), "earlier releases use this key");
  assert.deepEqual(tab.state.drafts, {});
});

test("each ballot is blank or has a line that says what became of it", async (t) => {
  const vote = { ...VOTE, ballots: [{ number: 1 }, { number: 3, proxy_for: "Bob", cast: true }] };
  const tab = await startVoting(t, vote), elsewhere = `Proxy for Bob: ${text("voteCastElsewhere")}`;
  tab.client.routes["/polls/v/ballot"] = new ApiError("poll_closed");
  assert.deepEqual(blankBallots(tab.state, { ...vote, state: "closing" }), []);
  const sent = cast(tab, 0);
  assert.deepEqual(describe(tab), [`Your ballot: ${text("voteSending")}`, elsewhere]);
  await sent;
  assert.deepEqual(describe(tab), [`Your ballot: ${text("error_poll_closed")}`, elsewhere]);
  assert.deepEqual(blankBallots(tab.state, vote), []);
});

for (const [first, blank] of ["Proxy for Bob", "Your ballot"].entries()) {
  test(`no confirmation stands below a blank ballot: ${blank}`, async (t) => {
    const tab = await startVoting(t, WITH_PROXY);
    await cast(tab, 0, first);
    assert.deepEqual(describe(tab), [`You have yet to cast: ${blank}`]);
    await cast(tab, 0, 1 - first);
    assert.deepEqual(describe(tab), ["Your ballot: recorded", "Proxy for Bob: recorded"]);
  });
}

test("a selected choice survives a reload, and its voter learns if the vote closes without it", async (t) => {
  const tab = await startVoting(t, WITH_PROXY);
  await cast(tab, 0);
  choose(tab, 1, 1);
  await tab.reload();
  assert.deepEqual(valuesOf(tab.state, ballotForm(WITH_PROXY, { number: 2 })), { choice: "1" });
  await tab.publish({ ...WITH_PROXY, state: "closed", ballots: undefined });
  assert.deepEqual(describe(tab), ["Your ballot: recorded", `Proxy for Bob: ${text("error_not_cast")}`]);
  assert.deepEqual(tab.state.drafts, {});
});

test("a vote's notice follows the user's ballot, which is retried until it is confirmed", async (t) => {
  const tab = await startVoting(t, VOTE), { client, publish, pass, takeTones } = tab, question = { question: "Q" };
  assert.deepEqual([noticeOf(tab.state).text, takeTones()], [text("voteIsOpen", question), ["knock"]]);
  await pass(10_000);
  client.routes["/polls/v/ballot"] = new ApiError("unreachable");
  await cast(tab, 0);
  await pass(1000);
  assert.deepEqual([noticeOf(tab.state).text, client.takePosts().length], [text("voteUnconfirmed"), 2]);
  client.routes["/polls/v/ballot"] = { receipt: "R" };
  mockDigest(t);
  await pass(2000);
  assert.equal(noticeOf(tab.state), undefined);
  await publish({ ...VOTE, state: "closed", receipts: receiptsOf(tab.state, VOTE), counts: [1, 0, 0] });
  assert.equal(noticeOf(tab.state).text, text("pollHasResult", question));
  await pass(30_100);
  assert.deepEqual([noticeOf(tab.state), takeTones()], [undefined, []]);
});

test("a ballot that arrives causes no read, which an audience would multiply", async (t) => {
  const tab = await startVoting(t, WITH_PROXY);
  await tab.pass(3000);
  tab.client.takeReads();
  await cast(tab, 0);
  assert.deepEqual(tab.client.takeReads(), []);
});

test("a result that the user has seen is no longer announced, and an empty panel closes", async (t) => {
  const tab = await startVoting(t, VOTE);
  await tab.publish({ ...VOTE, state: "closed" });
  await tab.showPanel();
  tab.call.update(closePanel);
  assert.equal(noticeOf(tab.state), undefined);
  await tab.showPanel();
  await tab.publish(null);
  assert.equal(tab.call.state.panel, "");
});

test("a node that is behind neither brings back an earlier poll nor reopens this one", async (t) => {
  const tab = await startVoting(t, VOTE);
  await tab.publish({ ...VOTE, id: "earlier", opened: "2026-01-01T09:00:00Z" });
  assert.equal(tab.state.current.id, "v");
  await tab.publish({ ...VOTE, state: "closed" });
  await tab.publish(VOTE);
  assert.equal(tab.state.current.state, "closed");
});

test("a receipt is the server's", async () => {
  assert.equal(await receiptOf("a nonce of twenty characters"), "EV2R7AH3XJWD"); // see TestReceipt in Go
});

test("a refused ballot can be cast again, with another choice", async (t) => {
  const tab = await startVoting(t, VOTE), { client } = tab;
  client.routes["/polls/v/ballot"] = new ApiError("held");
  await cast(tab, 0);
  assert.deepEqual([describe(tab), blankBallots(tab.state, VOTE)], [[text("voteRefused")], VOTE.ballots]);
  client.routes["/polls/v/ballot"] = null;
  await cast(tab, 1);
  assert.deepEqual(client.takePosts().map(([, { choice }]) => choice), [0, 1]);
  assert.deepEqual([describe(tab), blankBallots(tab.state, VOTE)], [[text("voteCounted")], []]);
});

for (const [fraud, resultOf] of Object.entries({
  none: (code) => ({ counts: [0, 1, 0], receipts: [{ code, choice: 1 }] }),
  "a changed choice": (code) => ({ counts: [1, 0, 0], receipts: [{ code }] }),
  "another voter's receipt": () => ({ counts: [0, 1, 0], receipts: [{ code: "R", choice: 1 }] }),
  "wrong totals": (code) => ({ counts: [1, 0, 0], receipts: [{ code, choice: 1 }] }),
})) {
  test(`the page checks its secret ballot, also after the next vote has opened: ${fraud}`, async (t) => {
    const tab = await startVoting(t, VOTE), { client } = tab, closed = { ...VOTE, state: "closed" };
    client.routes["/polls/v/ballot"] = async ({ nonce }) => {
      client.routes["/polls/v"] = { ...closed, ...resultOf(await receiptOf(nonce)) };
      return { receipt: "R" };
    };
    await cast(tab, 1);
    await tab.publish({ ...VOTE, id: "next", opened: "2026-01-01T11:00:00Z" }, [closed]);
    await tab.showPanel();
    assert.deepEqual([tab.state.polls.map(keyOf), isVerified(tab.state, closed)], [[keyOf(VOTE)], fraud === "none"]);
  });
}

test("no cell of a CSV file starts a formula, whichever separator the spreadsheet expects", () => {
  const cells = ["a;=1+1;", "b,+cmd", 'c;"@x', "d; -1", "=e", "Jean-Luc, maire"];
  for (const written of [",", ";"]) {
    const read = csv([cells], written).slice(1).split(/[,;]/).map((cell) => cell.replace(/^[ "]+/, ""));
    assert.deepEqual(read.filter((cell) => /^[=+\-@]/.test(cell)), []);
  }
  assert.match(csv([cells], ","), /"Jean-Luc, maire"/);
});
