// The groups that a host prepares before the meeting.
import assert from "node:assert/strict";
import { test } from "node:test";
import { conflictsOf, discardDraft, editFields, isChanged, resolveConflicts } from "../../../web/page/state/drafts.js";
import { ApiError } from "../client/api.js";
import { addRow, answerDoubts, editRow, planForm, removeRow, rowsOf, savePlan, startPlan } from "../state/groups/plan.js";
import { TestClient, startTab } from "./meetcall.mjs";

const BUDGET = { name: "Budget", list: "ada@example.org" };

async function openPlan(t) {
  const { signal, pass } = startTab(t), client = new TestClient(), context = { client, session: {}, signal };
  const store = (name, minutes = 0) => {
    client.routes["/groups?people"] = { plan: { groups: [{ name, members: [{ email: "ada@example.org" }] }], minutes } };
  };
  store("Budget");
  client.routes["/groups/plan"] = { saved: true };
  const plan = startPlan(context);
  await pass();
  return { client, context, pass, plan, store };
}

test("a plan's draft outlasts a reload and a refusal, until it is saved", async (t) => {
  const { client, context, pass, plan, store } = await openPlan(t), draft = [{ name: "Roads", list: "eve@example.org" }];
  plan.update(addRow);
  plan.update(editRow, 1, draft[0]);
  plan.update(removeRow, 0);
  const reloaded = startPlan(context);
  await pass();
  client.routes["/groups/plan"] = { saved: false, unknown: ["eve@example.org"] };
  await assert.rejects(reloaded.perform(savePlan), { code: "lists_refused" });
  assert.deepEqual([rowsOf(reloaded.state), reloaded.state.unknown], [draft, ["eve@example.org"]]);
  client.routes["/groups/plan"] = { saved: true };
  store("Roads");
  await reloaded.perform(savePlan);
  assert.deepEqual([reloaded.state.drafts, reloaded.state.unknown], [{}, []]);
});

test("a save names only the changed fields, and then shows another host's other changes", async (t) => {
  const { client, plan, store } = await openPlan(t);
  plan.update((state) => editFields(state, planForm(state), { minutes: "10" }));
  store("Roads", 10);
  await plan.perform(savePlan);
  assert.deepEqual([client.takePosts()[0][1].seen, rowsOf(plan.state)[0].name], [{ minutes: 0 }, "Roads"]);
});

test("another host's groups are a conflict, which the user settles before they are replaced", async (t) => {
  const { client, plan, store } = await openPlan(t);
  plan.update(editRow, 0, { name: "Mine" });
  store("Theirs");
  client.routes["/groups/plan"] = new ApiError("plan_changed");
  await assert.rejects(plan.perform(savePlan), { code: "plan_changed" });
  assert.deepEqual(conflictsOf(plan.state, planForm(plan.state)), ["groups"]);
  await assert.rejects(plan.perform(savePlan), { kind: "draftConflict" });
  plan.update((state) => resolveConflicts(state, planForm(state), "mine"));
  client.routes["/groups/plan"] = { saved: true };
  await plan.perform(savePlan);
  assert.deepEqual(client.takePosts().map(([, { seen }]) => seen.groups), [[BUDGET], [{ ...BUDGET, name: "Theirs" }]]);
  assert.equal(isChanged(plan.state, planForm(plan.state)), false);
});

test("an answer about a doubtful line goes with the next save, and with no later list", async (t) => {
  const { client, plan } = await openPlan(t), problem = { line: 1, text: "Roads", reason: "unreadable", doubt: "heading" };
  client.routes["/groups/plan"] = ({ answers }) => ({ saved: "Roads" in answers, unknown: [], problems: [problem] });
  for (const end of [savePlan, (state) => discardDraft(state, planForm(state)), savePlan]) {
    plan.update(editRow, 0, { list: "Roads\nada@example.org" });
    await assert.rejects(plan.perform(savePlan), { code: "lists_refused" });
    assert.deepEqual(plan.state.problems, [problem]);
    plan.update(answerDoubts, { Roads: false });
    await plan.perform(end);
    assert.deepEqual(plan.state.problems, []);
  }
});
