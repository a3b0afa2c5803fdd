// Stages each cause of a bad call in Chromium, ends the meeting, and checks the verdicts of `maille sessions`.
//
//   node bench/e2e/run.mjs verdicts [CASE...]
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../lib/check.mjs";
import { Stage } from "./stage.mjs";

const SETTLE_MS = 2000;
// Three samples.
const IMPAIRED_MS = 15_000;
const LOSSY = { loss: 0.25 };
const CONGESTED = { rate: 250_000 };

const healthy = { ada: "NONE", blaise: "NONE", chloe: "NONE" };
const uplink = { ada: "UPLINK ada", blaise: "SPEAKER_UPLINK ada", chloe: "SPEAKER_UPLINK ada" };
const link = { blaise: "REGION_LINK paris to lyon" };

/** Each case starts its fault before or during the meeting. want lists the verdicts that differ from healthy. */
const cases = {
  healthy: {},
  "uplink-loss": { during: (stage) => stage.impair("ada", "paris", LOSSY), want: uplink },
  "uplink-congestion": { during: (stage) => stage.impair("ada", "paris", CONGESTED), want: uplink },
  "downlink-loss": { during: (stage) => stage.impair("lyon", "blaise", LOSSY), want: { blaise: "DOWNLINK blaise" } },
  "downlink-congestion": { during: (stage) => stage.impair("paris", "chloe", CONGESTED), want: { chloe: "DOWNLINK chloe" } },
  "blocked-udp": { before: (stage) => stage.blockUDP("chloe"), want: { chloe: "UDP_BLOCKED chloe" } },
  "link-loss": { during: (stage) => stage.impair("paris", "lyon", { ...LOSSY, burst: 4 }), want: link },
  "link-congestion": { during: (stage) => stage.impair("paris", "lyon", CONGESTED), want: link },
  overload: { during: (stage) => stage.limitCPU("lyon", 0.01), want: { blaise: "NODE_OVERLOAD lyon" } },
};

async function holdMeeting(stage, room) {
  const { before, during } = cases[room];
  let undo = await before?.(stage);
  try {
    await stage.join(room);
    await sleep(SETTLE_MS);
    undo ??= await during?.(stage);
    await sleep(IMPAIRED_MS);
  } finally {
    await undo?.();
    await stage.leave();
  }
}

async function endedSessions(stage, room) {
  let sessions;
  await until(`the sessions of ${room} have ended`, 30, async () => {
    ({ sessions } = JSON.parse(await stage.sessions("--room", room, "--json")));
    return sessions.every((s) => !s.live);
  });
  return sessions;
}

function checkVerdicts(room, sessions) {
  for (const [identity, want] of Object.entries({ ...healthy, ...cases[room].want })) {
    const verdict = sessions.findLast((s) => s.identity === identity)?.verdict;
    const got = `${verdict?.cause} ${verdict?.culprit}`.trim();
    console.log(`${got === want ? "ok  " : `FAIL (want ${want})`} ${room} ${identity}: ${got}: ${verdict?.text}`);
    if (got !== want) process.exitCode = 1;
  }
}

async function saveOutput(stage, room, sessions) {
  let text = await stage.sessions("--room", room);
  for (const { identity, sid } of sessions) {
    text += `\n${await stage.sessions("show", sid)}`;
    await writeFile(path.join(stage.out, `${room}-${identity}.json`), await stage.sessions("show", sid, "--json"));
  }
  await writeFile(path.join(stage.out, `${room}.txt`), text);
}

async function run(ctx, _options, positionals) {
  const unknown = positionals.find((name) => !cases[name]);
  assert(!unknown, `there is no case ${unknown}; choose from ${Object.keys(cases).join(", ")}`);
  const stage = new Stage(ctx);
  const views = { search: { view: "sessions" }, networks: { view: "networks" } };
  await stage.start();
  for (const room of positionals.length > 0 ? positionals : Object.keys(cases)) {
    await holdMeeting(stage, room);
    const sessions = await endedSessions(stage, room);
    checkVerdicts(room, sessions);
    await saveOutput(stage, room, sessions);
    const shown = sessions.find((s) => s.verdict.cause !== "NONE") ?? sessions[0];
    views[`${room}-meeting`] = { view: "meeting", room, sid: shown.room_sid };
    views[`${room}-session`] = { view: "session", sid: shown.sid };
  }
  await stage.screenshots(views);
}

/** @type {import("../lib/suite.mjs").Suite} */
export default { run };
