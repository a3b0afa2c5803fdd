// The way into a meeting: the lobby's notices, the request to join, and the wait for admission.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Reason } from "../../../web/page/client/messages.js";
import { explainEnd, reenter } from "../client/admission.js";
import { ApiError } from "../client/api.js";
import { startConnectionTest } from "../state/connectiontest.js";
import { askToJoin, giveUp, renameVisitor, showEntrance, startEntrance } from "../state/entrance.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";
import { startCall } from "./meetcall.mjs";

const ADA = { name: "Ada", tab: "1", language: "en" };

function visit(t, meeting = {}) {
  const world = startCall(t), { client, context } = world;
  Object.assign(context.meeting, { role: "guest", access: "waiting_room" }, meeting);
  /** Makes the server hang, and returns the requests that the test can answer. */
  function hang() {
    const requests = [];
    client.routes["/join"] = () => requests[requests.push(Promise.withResolvers()) - 1].promise;
    return requests;
  }
  const posted = () => client.takePosts().map(([route]) => route);
  return { ...world, hang, posted, entrance: startEntrance(context, context.signal) };
}

test("a visitor waits through an outage until they are admitted", async (t) => {
  const { client, entrance, pass } = visit(t), reasons = [];
  const answers = [{ reason: "approval", no_host: true }, new ApiError("unreachable"), { held: true }, { token: "T" }];
  client.routes["/join"] = () => answers.shift();
  entrance.update(askToJoin, ADA);
  for (const ms of [0, 2100, 2100, 2100]) {
    await pass(ms);
    reasons.push(entrance.state.waitingFor);
  }
  assert.deepEqual(reasons, ["no_host", "offline", "held", ""]);
  assert.deepEqual(entrance.state.outcome, { token: "T", waited: true });
  await pass(10_000);
  assert.deepEqual(client.takePosts().map(([, body]) => body.waiting), [undefined, true, true, true]);
});

test("the first request's failure ends the attempt, and so does a later refusal", async (t) => {
  const { client, entrance, pass } = visit(t), errors = [];
  for (const answers of [[new ApiError("unreachable")], [{ reason: "approval" }, new ApiError("refused")]]) {
    client.routes["/join"] = () => answers.shift();
    entrance.update(askToJoin, ADA);
    await pass(5000);
    errors.push(entrance.state.outcome.error.code);
  }
  assert.deepEqual(errors, ["unreachable", "refused"]);
});

test("a visitor who stops waiting leaves the hosts' list", async (t) => {
  const { client, entrance, pass, posted } = visit(t);
  client.routes["/join"] = { reason: "approval" };
  entrance.update(askToJoin, ADA);
  await pass();
  entrance.update(giveUp);
  entrance.update(giveUp);
  await pass(5000);
  assert.deepEqual([entrance.state.outcome, posted()], [{ waited: true }, ["/join", "/leave"]]);
});

test("the late answer to a cancelled join neither enters nor stays in the hosts' list", async (t) => {
  const { entrance, hang, pass, posted } = visit(t), requests = hang();
  for (const [answer, routes] of [[{ token: "T" }, ["/join"]], [{ reason: "approval" }, ["/join", "/leave"]]]) {
    entrance.update(askToJoin, ADA);
    entrance.update(giveUp);
    requests.pop().resolve(answer);
    await pass(5000);
    assert.deepEqual([entrance.state.outcome, entrance.state.waitingFor, posted()], [{ waited: false }, "", routes]);
  }
});

test("a cancelled join does not disturb the next one", async (t) => {
  const { entrance, hang, pass } = visit(t), requests = hang();
  for (const name of ["Ad", "Adda"]) {
    entrance.update(askToJoin, { ...ADA, name });
    entrance.update(giveUp);
  }
  entrance.update(askToJoin, ADA);
  requests[0].resolve({ token: "for Ad" });
  requests[1].reject(new ApiError("unreachable"));
  await pass();
  requests[2].resolve({ token: "for Ada" });
  await pass();
  assert.deepEqual(entrance.state.outcome, { token: "for Ada", waited: false });
});

test("the waiting room says within seconds that the server hangs", async (t) => {
  const { entrance, hang, pass } = visit(t), requests = hang();
  entrance.update(askToJoin, ADA);
  requests[0].resolve({ reason: "approval" });
  await pass(7000);
  assert.equal(entrance.state.waitingFor, "approval");
  await pass(2000);
  assert.deepEqual([entrance.state.waitingFor, requests.length], ["offline", 2]);
});

test("only those who have yet to be admitted are told so", async (t) => {
  const { client, context, entrance, pass } = visit(t);
  const told = (meeting) =>
    startEntrance({ client, meeting: { ...context.meeting, ...meeting } }, context.signal).state.needsApproval;
  assert.deepEqual([{}, { access: "colleagues" }].map(told), [true, true]);
  for (const meeting of [{ admitted: true }, { role: "host" }, { access: "link" }, { access: "colleagues", colleague: true }]) {
    assert.equal(told(meeting), false, JSON.stringify(meeting));
  }
  client.routes["/join"] = { token: "T" };
  await pass(entrance.update(askToJoin, ADA));
  assert.equal(entrance.state.needsApproval, false, "after a connection that has failed");
});

test("the notices are read only while the lobby is shown", async (t) => {
  const { client, entrance, pass } = visit(t);
  client.routes["/notices"] = { attendance: true };
  entrance.update(showEntrance, true);
  await pass(4500);
  assert.deepEqual([entrance.state.notice, client.takeReads().length], [strings.en.attendanceNotice, 3]);
  entrance.update(showEntrance, false);
  await pass(10_000);
  assert.deepEqual(client.takeReads(), []);
});

test("a reconnect uses the name from the call, and the next join that of the form", async (t) => {
  const { client, context, entrance } = visit(t);
  const reconnect = () => reenter(context, entrance.state.visitor).then(() => client.takePosts().at(-1)[1]);
  client.routes["/join"] = { token: "T" };
  entrance.update(askToJoin, ADA);
  entrance.update(renameVisitor, "Ada King");
  assert.deepEqual(await reconnect(), { ...ADA, name: "Ada King", link: "link", returning: true });
  entrance.update(askToJoin, { ...ADA, name: "Bob" });
  assert.equal((await reconnect()).name, "Bob");
});

test("a removal can mean the waiting room, or a sign-out", async (t) => {
  const { client, context } = visit(t, { user: "u" });
  const removed = { kind: "left", text: String(Reason.PARTICIPANT_REMOVED) }, causes = [];
  for (const opened of [{ held: true }, {}, { user: "u" }, new ApiError("removed")]) {
    client.routes["/open"] = opened;
    causes.push(await explainEnd(context, removed));
  }
  assert.deepEqual(causes, ["held", { kind: "error_signed_out", text: "signed_out" }, removed, removed]);
});

test("the connection test reports the devices as they are at its end", async (t) => {
  const { context, pass } = visit(t), { promise, resolve } = Promise.withResolvers();
  const equipment = { camera: { problem: "" }, microphone: { problem: "", label: "Jabra" }, browser: "Firefox" };
  const run = startConnectionTest({ measure: () => promise, equipment: () => structuredClone(equipment) }, context.signal);
  await pass(6000);
  assert.equal(run.state.result, null);
  equipment.camera.problem = "cameraDenied";
  await pass(resolve({ protocol: "tcp", rtt: 20, bitrate: 1e6 }));
  assert.deepEqual(run.state.result.advice, [strings.en.finding_relayed, strings.en.cameraDenied]);
  assert.match(run.state.result.report, /RTT \(ms\): 20\n.*\ncamera: cameraDenied\nmicrophone: Jabra\nbrowser: Firefox$/);
});
