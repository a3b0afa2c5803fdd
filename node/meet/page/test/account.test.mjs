// The session that the header shows, and what follows from its end.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { screenPath } from "../client/links.js";
import {
  checkSession, loadSession, mustReopen, signOut, startAccount, userOf, watchAccount,
} from "../state/account.js";
import { nextStepOf } from "../state/outcome.js";
import { TestClient, startTab } from "./meetcall.mjs";

const SESSION = "/m/api/session", provider = { name: "" }, ADA = { name: "Ada", email: "ada@example.org" };

async function open(t, user) {
  const { signal, pass } = startTab(t), client = new TestClient(), departures = [];
  const signInAs = (who) => { client.routes[SESSION] = { provider, user: who }; };
  const account = startAccount({ request: client.request.bind(client), depart: (url) => departures.push(url) }, signal);
  signInAs(user);
  await account.perform(loadSession);
  return { account, client, departures, pass, signInAs, shown: () => [userOf(account.state), account.state.lapsed] };
}

test("the header follows a session that ends, and a new sign-in elsewhere", async (t) => {
  const { pass, shown, signInAs } = await open(t, ADA);
  assert.deepEqual(shown(), [ADA.email, false]);
  signInAs(null);
  await pass(21_000);
  assert.deepEqual(shown(), ["", true]);
  signInAs(ADA);
  await pass(11_000);
  assert.deepEqual(shown(), [ADA.email, false]);
});

test("an outage is no sign-out, and later screens open during it", async (t) => {
  const { account, client, pass, shown, signInAs } = await open(t, ADA);
  client.routes[SESSION] = new ApiError("unreachable");
  await pass(25_000);
  await account.perform(loadSession);
  assert.deepEqual(shown(), [ADA.email, false]);
  signInAs(null);
  await pass(11_000);
  assert.deepEqual(shown(), ["", true]);
});

test("the session is not read during a call, but immediately after it", async (t) => {
  const { account, client, pass, shown, signInAs } = await open(t, ADA);
  account.update(watchAccount, false);
  await pass(60_000);
  assert.deepEqual(client.takeReads(), [SESSION]);
  for (const user of [ADA, null]) {
    signInAs(user);
    await account.perform(watchAccount, true);
    account.update(watchAccount, false);
  }
  assert.deepEqual(shown(), ["", true]);
});

test("a guest's page reads the session only when they return to it", async (t) => {
  const { account, client, pass, shown, signInAs } = await open(t, null);
  signInAs(ADA);
  await pass(60_000);
  assert.deepEqual([client.takeReads(), shown()], [[SESSION], ["", false]]);
  await account.perform(checkSession);
  assert.deepEqual(shown(), [ADA.email, false]);
});

test("an expired sign-in leaves drafts on screen, and another user never gets them", () => {
  assert.equal(mustReopen({ lapsed: true }, "", true), false);
  assert.equal(mustReopen({ lapsed: true }, "", false), true);
  assert.equal(mustReopen({ lapsed: false }, "", true), true);
  const phases = ["lobby", "joining", "call", "out"];
  assert.deepEqual(phases.filter((phase) => mustReopen({ lapsed: true }, phase, true)), ["lobby"]);
});

test("a user whose call a sign-out has ended can rejoin once they have signed in elsewhere", () => {
  assert.deepEqual([nextStepOf("signed_out", false).signIn, nextStepOf("signed_out", true).again], [true, "rejoin"]);
  assert.equal(nextStepOf("host_only", true).signIn, true);
});

test("a sign-out that fails keeps the drafts", async (t) => {
  const { account, client, departures } = await open(t, ADA);
  client.routes["/auth/signout"] = new ApiError("unreachable");
  await assert.rejects(account.perform(signOut));
  assert.deepEqual(departures, []);
  client.routes["/auth/signout"] = { redirect: "/m/" };
  await account.perform(signOut);
  assert.deepEqual(departures, ["/m/"]);
});

test("a sign-in returns to the screen, and sends no key to the server", () => {
  const paths = ["#settings", "#host=abcdefghijklmnopqrstuvwxyz", ""].map((hash) => screenPath({ pathname: "/m/a/b", hash }));
  assert.deepEqual(paths, ["/m/a/b#settings", "/m/a/b", "/m/a/b"]);
});
