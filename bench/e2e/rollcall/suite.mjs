// Checks that real listeners hear the first word of each turn in a meeting of 150.
//
//   node bench/e2e/run.mjs rollcall [--only TEXT]...
//
// Three nodes are 100 ms apart (RTT), and every client is 20 ms from its node. 129 simulated participants have a muted
// microphone. Twenty speakers, spread over the regions, use livekit-client in one Chromium tab. In turn, each publishes
// or unmutes a microphone, says a word of 400 ms after 300 ms, and mutes. The listener's audio elements are recorded,
// and it must play 80% of at least 19 words. A word's latency runs from the speaker's microphone to those elements.
//
// Each case has one new listener, because two cores cannot carry several. The browsers' media threads get CPU priority,
// as on a desktop. It needs root and pulseaudio. bench/out/rollcall/rollcall has each recording, and the figures of
// each word.
import { playOnce } from "../lib/act.mjs";
import { assert } from "../lib/check.mjs";
import { Meeting, SPEAKERS } from "./meeting.mjs";
import { WORD_MS } from "./words.mjs";

const HEARD_MS = 0.8 * WORD_MS;
const LOST_LIMIT = 1;

const median = (/** @type {number[]} */ values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/**
 * @param {import("../lib/check.mjs").Report} report
 * @param {string} name
 * @param {import("./meeting.mjs").Word[]} words
 */
function check(report, name, words) {
  const heard = words.filter(({ heardMs }) => heardMs >= HEARD_MS).length;
  const latencies = words.flatMap(({ lateMs }) => lateMs ?? []);
  const share = words.reduce((sum, { heardMs }) => sum + heardMs, 0) / (SPEAKERS * WORD_MS);
  const late = latencies.length > 0
    ? `latency ${median(latencies)} ms (median), ${Math.max(...latencies)} ms at most`
    : "no latency";
  report.figure(name, `${heard} of ${SPEAKERS} words, ${Math.floor(100 * share)}% of the speech, ${late}`,
    { heard, share, latencies });
  console.log(`     ms heard/late: ${words.map(({ heardMs, lateMs }) => `${heardMs}/${lateMs ?? "-"}`).join(" ")}`);
  assert(SPEAKERS - heard <= LOST_LIMIT, `the listener played ${HEARD_MS} ms of only ${heard} of ${SPEAKERS} words`);
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { only: { type: "string", multiple: true } },
  async run(ctx, { only }) {
    const meeting = new Meeting(ctx), cases = [];
    for (const browser of ["chromium", "firefox"]) {
      for (const [label, client] of Object.entries({ sdk: "1pc", page: "page" })) {
        for (const [action, published] of Object.entries({ publish: false, unmute: true })) {
          const name = `${browser}-${label}-${action}`;
          const run = async () => check(ctx.report, name, await meeting.call({ name, browser, client }, published));
          cases.push({ name: `${name}: the listener hears 19 of 20 first words`, seconds: 40, run });
        }
      }
    }
    const fill = { name: "the crowd and the speakers join", seconds: 40, vital: true, run: () => meeting.fill() };
    await playOnce(ctx, { name: "rollcall", cases: [fill, ...cases] }, "rollcall", only);
    assert(ctx.report.failed.length + ctx.report.skipped.length + Object.keys(ctx.report.figures).length > 0,
      "no case matches --only");
  },
};
