// The pure parts of links, invitations, attendance, the connection test and the muted hint.
import assert from "node:assert/strict";
import { test } from "node:test";
import { attendanceRows } from "../state/attendancefile.js";
import { csv } from "../state/csv.js";
import { diagnose } from "../state/diagnosis.js";
import { invitationMail, invitationText, invitationURL } from "../state/invitation.js";
import { repair } from "../client/links.js";
import { isSpeech } from "../../../web/page/media/mutedspeech.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";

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
  assert.equal(csv(rows.slice(0, 1), ";"),
    `\ufeff"'=1;""x""";"guest";"1970-01-01 01:00:00";"1970-01-01 01:40:00";"30";""\r\n`);
});

test("a guest who changes their name keeps one row, and the next user of the browser gets another", () => {
  const visit = (name, from, ...former) =>
    ({ attendee: "guest-a", name, former_names: former, joined_s: 60 * from, left_s: 60 * (from + 10) });
  const visits = [visit("Ada", 0), visit("Ada King", 10, "Ada", "Mayor"), visit("Ada King", 20), visit("Bob", 30)];
  assert.deepEqual(attendanceRows(visits, String).map(([name, , , , minutes, former]) => [name, minutes, former]),
    [["Ada King", "30", "Ada / Mayor"], ["Bob", "10", ""]]);
});

function draftFor(title) {
  globalThis.location = { origin: "https://meet.example.org" };
  Object.defineProperty(navigator, "languages", { value: ["en"], configurable: true });
  const meeting = {
    title, path: `/m/0123abcdefghij/${"k2".repeat(13)}`, attendance: true,
    dial_in: { number: "+33 1 99 00 12 34", pin: "012345678901" },
    schedule: { start: "2030-03-01T10:00", zone: "Europe/Paris", minutes: 45, repeat: "weekly", until: "2030-12-27" },
  };
  const url = invitationMail(meeting), [, subject, body] = url.match(/^mailto:\?subject=([^&]*)&body=([^&]*)$/);
  assert.match(subject + body, /^[\w%.~!'()*-]+$/); // qchar of RFC 6068, without the ambiguous "+"
  assert.ok(url.length <= 2000, `${url.length} characters`);
  return { meeting, subject: decodeURIComponent(subject), body: decodeURIComponent(body) };
}

test("the e-mail has the whole invitation, and a title cannot add a header", () => {
  const { meeting, subject, body } = draftFor("Été 100% + R&D?\n&bcc=a@example.org #1");
  assert.equal(subject, "Invitation: Été 100% + R&D? &bcc=a@example.org #1");
  assert.equal(body, invitationText(meeting).replaceAll("\n", "\r\n"));
});

test("a long title is shortened between characters, and the link stays", () => {
  for (const character of ["議", "م", "𠮷", "👩‍👩‍👧‍👦"]) {
    const { meeting, subject, body } = draftFor(character.repeat(200));
    assert.match(subject, new RegExp(`^Invitation: \u2068?(${character}){5,}…\u2069?$`, "u"));
    assert.ok(body.includes(`\r\n${invitationURL(meeting)}\r\n`) && body.includes("8901"), body);
  }
  const { meeting, body } = draftFor(`e${"\u0301".repeat(400)}`);
  assert.equal(body, invitationURL(meeting));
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
