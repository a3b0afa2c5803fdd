// The key agreement among 150 at 100 ms RTT, with slow links and slow devices. bench/e2e/acts/encryption/crowd.mjs repeats
// the main cases on real nodes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { TICK, World, hears, hex, messageOf, sending, timeUntil } from "./keyworld.mjs";

const MEMBERS = 150;
const full = { skip: !process.env.FULL_TESTS };

/** Every tenth member has a slow phone on a poor connection. Identities are as long as the meeting service's. */
function join(world, i, options) {
  const device = i % 10 === 9 ? { uplink: 150, downlink: 500, operationTime: 10 } : { uplink: 5000, operationTime: 0.5 };
  return world.join(`guest-${String(i).padStart(25, "0")}`, { name: `Firstname Lastname ${i}`, ...device, ...options });
}

function newWorld() {
  const world = new World(1, { realistic: true });
  world.route = () => [TICK / 2]; // it is rounded up to the next tick
  return world;
}

/** Returns a settled room, whose first members have these options. */
async function gather(size, ...first) {
  const world = newWorld(), pages = [];
  for (let i = 0; i < size; i++) {
    pages.push(join(world, i, first[i]));
    if (i < 5) await world.run(500);
  }
  assert.ok(await timeUntil(world, () => pages.every((page) => sending(page)?.members.length === size)) < 60_000);
  await world.run(11_000);
  return { world, pages };
}

/** Fails unless everyone has the keys with which the others encrypt. */
function assertHeard(pages, now) {
  const speakers = new Map(pages.map((page) => [sending(page) && hex(sending(page).key), page]));
  for (const speaker of speakers.values()) {
    const deaf = pages.filter((page) => !sending(speaker) || !hears(page, speaker));
    assert.equal(deaf.length, 0, `at ${now} ms, ${deaf.length} do not hear ${speaker.identity}`);
  }
}

test("150 who join in a minute are each in within 10 s, with the key holder on 150 kbit/s", full, async (t) => {
  const world = newWorld(), holder = join(world, 0, { uplink: 150 }), waiting = new Map();
  let longest = 0;
  function check() {
    for (const [page, since] of waiting) {
      longest = Math.max(longest, world.now - since);
      if (sending(page) && hears(page, holder) && hears(holder, page)) waiting.delete(page);
    }
  }
  for (let i = 1; i < MEMBERS; i++) {
    await world.run(400, check);
    waiting.set(join(world, i), world.now);
  }
  await world.run(10_000, check);
  t.diagnostic(`the longest wait is ${longest} ms`);
  assert.ok(longest < 10_000 && holder.status.holding, `the longest wait is ${longest} ms`);
});

for (const [uplink, options] of [[350, {}], [150, full]]) {
  test(`nobody loses audio when the key holder leaves to a successor on ${uplink} kbit/s`, options, async (t) => {
    const { world, pages: [holder, ...pages] } = await gather(MEMBERS, {}, { uplink }), start = world.now;
    const old = hex(sending(holder).key), stale = () => pages.some((page) => hex(sending(page).key) === old);
    world.depart(holder.identity);
    world.log = [];
    while (stale() && world.now < start + 20_000) await world.run(TICK, () => assertHeard(pages, world.now - start));
    t.diagnostic(`the last page changes its key after ${world.now - start} ms`);
    await world.run(5000, () => assertHeard(pages, world.now - start));
    assert.ok(!stale() && pages[0].status.holding);
    const admissions = world.log.flatMap((message) => messageOf(message).welcome?.admissions ?? []);
    assert.equal(admissions.length, MEMBERS - 2, "someone has been welcomed twice");
  });
}

test("a newcomer hears the call within 0.5 s, and within 4 s after the key holder has vanished", async (t) => {
  const { world, pages: [holder, ...pages] } = await gather(MEMBERS - 2);
  const speakers = pages.slice(4, 8), wait = (page) => timeUntil(world, () => speakers.every((p) => hears(page, p)));
  const ordinary = await wait(join(world, 200));
  await world.run(3000);
  world.pages.delete(holder.identity);
  const bereft = await wait(join(world, 201));
  t.diagnostic(`${ordinary} ms, and ${bereft} ms`);
  assert.ok(ordinary <= 500 && bereft <= 4000, `${ordinary} ms, and ${bereft} ms`);
});

test("a newcomer gets in although the key holder and its first successors were on one failed node", full, async (t) => {
  const { world, pages } = await gather(MEMBERS - 1);
  for (const { identity } of pages.splice(0, 4)) world.pages.delete(identity);
  const newcomer = join(world, 200), waited = await timeUntil(world, () => hears(newcomer, pages[1]));
  t.diagnostic(`${waited} ms`);
  assert.ok(waited <= 8000, `${waited} ms`);
});

test("a key holder whose uplink is too slow for a room is replaced once", async () => {
  const { world, pages: [holder, slow, ...pages] } = await gather(40, {}, { uplink: 20 });
  world.depart(holder.identity);
  await world.run(25_000, () => assertHeard(pages, world.now));
  const { term } = sending(pages[0]);
  await world.run(40_000, () => assertHeard(pages, world.now));
  assert.ok(pages[0].status.holding && hears(slow, pages[0]));
  assert.equal(hex(sending(pages[0]).term), hex(term));
});
