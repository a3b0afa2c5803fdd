// The state of a council: its board, and the drafts of its list, its rules and its members.
import assert from "node:assert/strict";
import { test } from "node:test";
import { t as text } from "../../../web/page/i18n.js";
import { conflictsOf, editFields, resolveConflicts, valuesOf } from "../../../web/page/state/drafts.js";
import { ApiError } from "../client/api.js";
import { rollOf, setTakingPart, startCouncil } from "../state/council/council.js";
import {
  describeListChange, describeMember, describeUnsaved, possibleHolders, warningsOf,
} from "../state/council/describe.js";
import { saveMember, saveRules } from "../state/council/edits.js";
import { listForm, memberForm, rulesForm } from "../state/council/forms.js";
import { ListRefused, answerDepartures, answerDoubts, saveList } from "../state/council/memberlist.js";
import { formatList } from "../state/namelist.js";
import { startCall } from "./meetcall.mjs";

async function start(t) {
  const { client, context, pass } = startCall(t), members = [
    { id: 1, name: "Ada", status: "present", in_room: true },
    { id: 2, name: "Bob", status: "represented", holder: 1 },
    { id: 3, name: "Cy", status: "absent", holder: 2, obstacle: "holder_absent" },
    { id: 4, name: "Di", status: "present", participant: { name: "Di" } },
  ];
  const rules = { quorum: "none", quorum_number: 0, majority: "votes_cast", casting_vote: 0, proxies_per_holder: 1 };
  const sitting = { members, rules, list_version: "v1", attendance: { quorate: true } };
  client.routes["/council?not_taking_part="] = sitting;
  /** Each call stands for a load of the page. */
  async function open() {
    const loop = startCouncil(context);
    await pass();
    return loop;
  }
  return { client, pass, sitting, members, open, council: await open() };
}

const edit = (council, form, fields) => council.update(editFields, form, fields);

test("a vote of the members expects the ballots that the board shows", async (t) => {
  const { client, council, members } = await start(t);
  client.routes["/council?not_taking_part=4"] = new ApiError("unavailable");
  await council.perform(setTakingPart, 4, false);
  const { state } = council;
  assert.deepEqual([rollOf(state), state.stale], [{ members: true, not_taking_part: [4], expected: [1, 2] }, true]);
  assert.equal(describeMember(state, members[2]), text("obstacle_holder_absent", { name: "Bob" }));
  assert.deepEqual(possibleHolders(state, members[1]).map(({ id }) => id), [1, 3, 4]);
  assert.deepEqual([warningsOf(state, false), warningsOf(state, true)], [[], [text("secretInRoom", { n: 1 })]]);
});

test("a list is written as the server reads it back", () => {
  const people = [{ name: "Le Gall, Anne Marie" }, { name: "Ada", address: "a@x.fr" }, { name: "Bob Roux - Maire" }];
  assert.equal(formatList(people), '"Le Gall, Anne Marie"\nAda <a@x.fr>\n"Bob Roux - Maire"');
});

test("drafts outlast a reload, and are named before a vote opens, unless their member has gone", async (t) => {
  const { council, members, sitting, open } = await start(t);
  edit(council, listForm(council.state), { list: "Zoé" });
  edit(council, memberForm(members[2]), { holder: "4" });
  edit(council, memberForm(members[3]), { in_room: true });
  sitting.members.pop();
  const { state } = await open();
  assert.equal(valuesOf(state, listForm(state)).list, "Zoé");
  assert.deepEqual(warningsOf(state, false), [text("councilUnsaved", { names: `${text("membersLabel")}, Cy` })]);
  assert.deepEqual(Object.keys(state.drafts), ["list", "member 3"]);
});

test("a save sends only what has changed, with what it replaces", async (t) => {
  const { client, council, members } = await start(t);
  await council.perform(saveRules);
  edit(council, rulesForm(council.state), { casting_vote: "2" });
  edit(council, memberForm(members[1]), { holder: "4" });
  await council.perform(saveRules);
  await council.perform(saveMember, 2);
  assert.deepEqual(client.takePosts(), [
    ["/council/rules", { casting_vote: 2, seen: { casting_vote: 0 } }],
    ["/council/sitting", { notes: [{ member: 2, holder: 4, seen: { holder: 1 } }] }],
  ]);
  assert.equal(describeUnsaved(council.state), "");
});

test("another host's list is shown as a conflict, and only replaced once the user has chosen", async (t) => {
  const { client, council, sitting, pass } = await start(t);
  edit(council, listForm(council.state), { list: "Ada" });
  Object.assign(sitting, { members: [{ id: 1, name: "Ada" }, { id: 5, name: "Eva" }], list_version: "v2" });
  client.routes["/council/members"] = ({ seen }) =>
    (seen === "v2" ? { saved: true, unused: [] } : new ApiError("council_changed"));
  await assert.rejects(council.perform(saveList), { code: "council_changed" });
  await pass();
  const form = listForm(council.state);
  assert.deepEqual(conflictsOf(council.state, form), ["list"]);
  assert.equal(describeListChange(council.state.drafts.list.seen.list, form.stored.list),
    `${text("membersAdded", { names: "Eva" })} ${text("membersRemoved", { names: "Bob, Cy, Di" })}`);
  await assert.rejects(council.perform(saveList), { kind: "draftConflict" });
  council.update(resolveConflicts, form, "mine");
  await council.perform(saveList);
  assert.deepEqual(client.takePosts().map(([, { seen }]) => seen), ["v1", "v2"]);
});

test("a list stays a draft until the server's questions are answered", async (t) => {
  const { client, council } = await start(t), departure = { member: 2, name: "Bob", ties: ["gives_proxy"] };
  client.routes["/council/members"] = ({ answers, successors }) => {
    if (!("Pau" in answers)) return { saved: false, problems: [{ line: 1, text: "Pau", doubt: "heading" }] };
    return successors[2] ? { saved: true, unused: ["Pau"] } : { saved: false, departures: [departure], newcomers: ["Rob"] };
  };
  edit(council, listForm(council.state), { list: "Pau\nRob" });
  await assert.rejects(council.perform(saveList), ListRefused);
  council.update(answerDoubts, { Pau: false });
  await assert.rejects(council.perform(saveList), ListRefused);
  assert.notEqual(describeUnsaved(council.state), "");
  council.update(answerDepartures, council.state.review.departures, "Rob");
  await council.perform(saveList);
  assert.deepEqual(client.takePosts().at(-1)[1], {
    list: "Pau\nRob", seen: "v1", answers: { Pau: false }, successors: { 2: { becomes: "Rob", ties: ["gives_proxy"] } },
  });
  assert.deepEqual([council.state.review, council.state.unused, council.state.drafts], [null, ["Pau"], {}]);
});
