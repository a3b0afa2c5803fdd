// What a backend and an operator wait for: the list of dispatch rules, which La Suite Meet requests at each room's start
// and end, and the console of a cluster with many rooms.
import { launch, open } from "../lib/browser.mjs";
import { assert } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { token } from "../lib/token.mjs";
import { measure, painted } from "./timing.mjs";

const REGIONS = ["paris", "lyon", "brest"], CALLERS = 24;

/**
 * @param {Deployment} deployment
 * @param {string} method with its service
 * @param {object | null} request null is an empty one in protobuf, which LiveKit's server SDK for Python speaks
 * @returns {Promise<ArrayBuffer>}
 */
async function call(deployment, method, request) {
  const credential = token("", "backend", { grants: { roomCreate: true }, sip: { admin: true } }, deployment.key);
  const response = await fetch(`${deployment.nodes.paris.http}/twirp/livekit.${method}`, {
    method: "POST", body: request ? JSON.stringify(request) : "",
    headers: { "content-type": request ? "application/json" : "application/protobuf", authorization: `Bearer ${credential}` },
  });
  assert(response.ok, `${method}: ${response.ok || await response.text()}`);
  return response.arrayBuffer();
}

/**
 * Grows a collection to each size in turn.
 * @param {number[]} sizes
 * @param {(index: number) => Promise<unknown>} add
 */
async function* grow(sizes, add) {
  let count = 0;
  for (const size of sizes) {
    await Promise.all(Array.from({ length: CALLERS }, async () => {
      while (count < size) await add(count++);
    }));
    yield size;
  }
}

async function start(ctx) {
  ctx.deployment = await Deployment.start(ctx, { regions: REGIONS, clientSites: [], pathOf: () => ({ rtt: 10 }) });
}

async function listRules(ctx) {
  const { deployment } = ctx, add = (i) => call(deployment, "SIP/CreateSIPDispatchRule", {
    name: `SIP_${crypto.randomUUID()}`, rule: { dispatchRuleDirect: { roomName: crypto.randomUUID(), pin: String(1e9 + i) } },
  });
  for await (const size of grow([700, 7000], add)) {
    await measure(ctx, `listing ${size} dispatch rules`, () => call(deployment, "SIP/ListSIPDispatchRule", null));
    await measure(ctx, `adding one to ${size} dispatch rules`, () => add(1e6 + Math.floor(1e8 * Math.random())));
  }
}

async function openConsole(ctx) {
  const { deployment } = ctx, browser = await launch();
  ctx.undo.push(() => browser.close());
  const add = (i) => call(deployment, "RoomService/CreateRoom", { name: `room-${i}-` });
  const { page } = await open(browser, "operator", deployment.nodes.paris.admin, deployment.out);
  for await (const size of grow([500, 5000], add)) {
    await measure(ctx, `opening the console with ${size} rooms`, async () => {
      await page.reload();
      await page.getByText(`of ${size}, largest first`).waitFor();
      await painted(page);
    });
    let wanted = size;
    await measure(ctx, `finding one of ${size} rooms in the console`, async () => {
      await page.fill("#find", `room-${--wanted}-`);
      await page.getByRole("button", { name: `room-${wanted}-`, exact: true }).waitFor();
    });
    await page.fill("#find", "");
  }
}

export const backend = {
  name: "waits-backend",
  cases: [
    { name: "three nodes start", seconds: 60, vital: true, run: start },
    { name: "dispatch rules", seconds: 300, run: listRules },
    { name: "the console", seconds: 300, run: openConsole },
  ],
};
