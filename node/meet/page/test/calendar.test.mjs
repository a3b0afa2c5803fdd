// Expands the calendar files of a real node with an independent library, and compares the result with the node's own
// occurrences. MAILLE is the binary, by default bin/maille.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { unwind } from "../../../../bench/e2e/lib/check.mjs";
import { cli } from "../../../../bench/e2e/lib/cli.mjs";
import { Deployment } from "../../../../bench/e2e/lib/deployment.mjs";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import { file } from "../../../../bench/e2e/lib/site.mjs";

const ICAL = createRequire(file("package.json"))("ical.js");

const SEEDS = 48;
/** Each series takes four writes, and a meeting allows 20 in a burst. */
const SEEDS_PER_MEETING = 4;
/** Other test files start a node on the default addresses at the same time. */
const ADDRESS = "127.0.0.2", ADMIN = `${ADDRESS}:6789`;
/** In ms. */
const MINUTE = 60_000, DAY = 1440 * MINUTE;
/** With summer time in either hemisphere, of half an hour, at midnight, by no yearly rule, and without any. */
const ZONES = [
  "Europe/Paris", "America/New_York", "Pacific/Auckland", "Australia/Lord_Howe", "America/Santiago", "Africa/Cairo",
  "Asia/Jerusalem", "Asia/Kathmandu", "Pacific/Kiritimati", "Pacific/Pago_Pago", "UTC",
];

const dateOf = (ms) => new Date(ms).toISOString().slice(0, 10);

/** Clocks change between 23:00 and 04:00, when ical.js does not follow RFC 5545. The Go tests cover those times. */
const timeOfDay = ({ below }) => `T${String(5 + below(14)).padStart(2, "0")}:${below(6)}5`;

function randomSchedule(random) {
  const repeat = random.pick(["weekdays", "weekly", "fortnightly", "monthly"]);
  let first = Date.now() + (random.below(400) - 100) * DAY;
  while (repeat === "weekdays" && [0, 6].includes(new Date(first).getUTCDay())) first += DAY;
  return {
    start: dateOf(first) + timeOfDay(random), zone: random.pick(ZONES), minutes: 1 + random.below(180), repeat,
    until: dateOf(first + (300 + random.below(300)) * DAY),
  };
}

function randomExceptions(random, occurrences) {
  const move = (date) =>
    ({ start: dateOf(Date.parse(date) + (random.below(400) - 200) * DAY) + timeOfDay(random), minutes: 1 + random.below(180) });
  const dates = [occurrences[0], occurrences.at(-1), ...Array.from({ length: 10 }, () => random.pick(occurrences))];
  return Object.fromEntries(dates.map(({ date }) => [date, random.pick([null, { cancelled: true }, move(date), move(date)])]));
}

/** Returns the start and end of each occurrence that is not over. */
function expand(text) {
  const calendar = new ICAL.Component(ICAL.parse(text));
  const event = new ICAL.Event(calendar.getFirstSubcomponent("vevent"), { strictExceptions: true }), times = [];
  for (let each = event.iterator(), time; (time = each.next());) {
    const { startDate, endDate, item } = event.getOccurrenceDetails(time);
    assert.equal(item.sequence, event.sequence);
    times.push([startDate, endDate].map((moment) => 1000 * moment.toUnixTime()));
  }
  return times.filter(([, end]) => end > Date.now());
}

const inOrder = (times) => times.map((pair) => pair.map((time) => new Date(time).toISOString()).join(" ")).sort();

/** Creates a meeting, and returns a function that calls its routes as a host. */
async function hostMeeting({ binary, nodes }) {
  const printed = await cli(binary, "meeting", "create", "Budget", "--admin", ADMIN);
  const [, id, host] = printed.match(/\/m\/(\w+)\/\w+#host=(\w+)/), headers = {};
  async function call(method, route, body) {
    const response = await fetch(`${nodes.paris.http}/m/api/meetings/${id}${route}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${JSON.stringify(body)}: ${text}`);
    return route === "/calendar" ? text : JSON.parse(text);
  }
  headers.Authorization = `Bearer ${(await call("POST", "/open", { host })).pass}`;
  return call;
}

/** Returns the node's occurrences, once they have proved to be those of the file. */
async function compare(call) {
  const { meeting, occurrences } = await call("GET", "/state?occurrences=500"), text = await call("GET", "/calendar");
  const timesOf = (list) => inOrder(list.map(({ start, end }) => [start, end]));
  const expanded = inOrder(expand(text));
  assert.deepEqual(timesOf(occurrences.filter(({ cancelled }) => !cancelled)), expanded, text);
  assert.equal(Date.parse(meeting.next.start), Date.parse(expanded[0].split(" ")[0]), text);
  assert.ok(Date.parse(meeting.expires) > Date.parse(expanded.at(-1).split(" ")[1]), meeting.expires);
  return occurrences;
}

test("a calendar library finds the node's occurrences in its files", async (t) => {
  const out = mkdtempSync(path.join(os.tmpdir(), "maille-calendar-"));
  const ctx = { binary: process.env.MAILLE ?? file("../../bin/maille"), out, room: "node", undo: [() => rmSync(out, { recursive: true })] };
  t.after(() => unwind(ctx.undo));
  const settings = () => ({ admin: ADMIN, drain_s: 1, meetings: { enabled: true, expiry_days: 7 } });
  const deployment = await Deployment.start(ctx, { address: ADDRESS, regions: ["paris"], settings });
  let call;
  for (let seed = 0; seed < SEEDS; seed++) {
    if (seed % SEEDS_PER_MEETING === 0) call = await hostMeeting(deployment);
    await t.test(`seed ${seed}`, async () => {
      const random = seeded(seed), schedule = randomSchedule(random);
      await call("PATCH", "", { schedule });
      const regular = await compare(call);
      for (let round = 0; round < 2; round++) {
        await call("PATCH", "", { exceptions: randomExceptions(random, regular) });
        await compare(call);
      }
      await call("PATCH", "", { schedule: { ...schedule, minutes: 30, until: regular.at(-2).date } });
      await compare(call);
    });
  }
});
