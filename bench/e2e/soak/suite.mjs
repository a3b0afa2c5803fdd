// Runs the soak test at full length, against the limits for an idle machine. It is never replayed.
//
//   node bench/e2e/run.mjs soak [--minutes 60] [--sdk]
//
// Three nodes at RTTs of 40 and 180 ms serve the meeting service's page in Chromium and Firefox, and three simulated
// participants. --sdk replaces the page with livekit-client and sync_streams. Every path has 1% loss and up to 10 ms of
// jitter. It needs root and pulseaudio. The acceptance group network runs two minutes of it with looser limits.
//
// It fails on a standing check, a freeze over 1 s (8 s at the NAT rebinding), lip sync off by more than 80 ms at the
// end, or 10% growth of a node's memory or goroutines. A freeze is the time between two rendered frames. Lip sync
// compares flashes and beeps in the decoded media, as the median over 30 s. bench/out/soak/soak-page/observations.json
// has every freeze of 500 ms or more, and every sample.
//
// To save CPU time, the browsers paint the page scaled down, and Firefox at 30 Hz, but they request video for the full
// size. The nodes get CPU priority over the browsers, and run with GOMAXPROCS=1 (lib/scheduling.mjs).
import { playOnce } from "../lib/act.mjs";
import { assert } from "../lib/check.mjs";
import { prioritiseServers } from "../lib/scheduling.mjs";
import { soak } from "./meeting.mjs";

// A rebinding lasts until the next connectivity check (at most 6 s, RFC 7675 section 5.1) and a keyframe.
const LIMITS = { freezeMs: 1000, rebindingMs: 8000, lipSyncMs: 80 };
const GROWTH_LIMIT = 1.1;
// A shorter run has too few samples after its warm-up to show a trend.
const MIN_MINUTES_FOR_MEMORY = 20;

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: {
    minutes: { type: "string", default: "60" },
    page: { type: "boolean" }, // the page is the default; existing scripts still pass this flag
    sdk: { type: "boolean", default: false },
  },
  async run(ctx, options) {
    const minutes = Number(options.minutes);
    assert(minutes > 0, `--minutes must be a positive number, not "${options.minutes}"`);
    if (process.getuid() === 0) prioritiseServers();
    const growth = minutes >= MIN_MINUTES_FOR_MEMORY ? GROWTH_LIMIT : undefined;
    await playOnce(ctx, soak(minutes, { ...LIMITS, growth }, options.sdk ? "sdk" : "page"));
  },
};
