// The pure parts of links, attendance, the connection test and the muted hint.
import assert from "node:assert/strict";
import { test } from "node:test";
import { attendanceRows } from "../../../node/meet/page/state/attendancefile.js";
import { csv } from "../../../node/meet/page/state/csv.js";
import { diagnose } from "../../../node/meet/page/state/diagnosis.js";
import { repair } from "../../../node/meet/page/client/links.js";
import { isSpeech } from "../../../node/web/page/media/mutedspeech.js";
import { strings } from "../lib/texts.mjs";

test("links survive punctuation and capitals", () => {
  const keys = `0123abcdefghij/${"k2".repeat(13)}`;
  for (const link of [`/m/${keys}`, `/m/shared/${keys}`, `/m/${keys}#host=${"h7".repeat(13)}`]) {
    for (const changed of [link.toUpperCase(), link.replace("#", "%23"), ...[".", ")", "/", ">,", "/).", " »"].map((end) => link + end)]) {
      assert.equal(repair(new URL(changed, "https://a")), link, changed);
    }
  }
  assert.equal(repair(new URL(`https://a/m/${keys}#settings`)), `/m/${keys}#settings`);
});

test("attendance counts reloads and second devices once, and names stay text", () => {
  process.env.TZ = "Europe/Paris";
  const visit = (attendee, from, to) => ({ attendee, name: '=1;"x"', joined_s: 60 * from, left_s: to && 60 * to });
  const rows = attendanceRows([visit("guest-a", 30, 40), visit("guest-a", 0, 20), visit("guest-a", 5, 10), visit("host-b", 1), visit("guest-a", 1440, 1441)], String);
  assert.deepEqual(rows.map((row) => row[4]), ["30", "", "1"]);
  assert.equal(csv(rows.slice(0, 1), ";"), `\ufeff"'=1;""x""";"guest";"1970-01-01 01:00:00";"1970-01-01 01:40:00";"30"\r\n`);
});

test("each finding of the connection test has advice", () => {
  const good = { protocol: "udp", rtt: 40, loss: 0, bitrate: 5e5 };
  assert.equal(diagnose(good).verdict, "good");
  const faults = { relayed: { protocol: "turn" }, loss: { loss: 0.05 }, latency: { rtt: 400 }, slow: { bitrate: NaN }, socket: { failure: "blocked" }, server: { failure: "busy" } };
  for (const [name, fault] of Object.entries(faults)) {
    assert.deepEqual(diagnose({ ...good, ...fault }).findings, [name]);
    assert.ok(strings.en[`finding_${name}`]);
  }
});

test("a fan and a cough are not speech", () => {
  const verdicts = [(i) => (i % 4 ? 0.3 : 0.02), () => 0.3, (i) => (i < 6 ? 0.9 : 0.01)].map((level) => isSpeech(Array.from({ length: 36 }, (_, i) => level(i))));
  assert.deepEqual(verdicts, [true, false, false]);
});
