// Runs the soak test at full length, against the limits for an idle machine. It is never replayed.
//
//   node bench/e2e/run.mjs soak [--minutes 60] [--sdk]
import { playOnce } from "../lib/act.mjs";
import { assert } from "../lib/check.mjs";
import { soak } from "./meeting.mjs";
import { prioritiseServers } from "./scheduling.mjs";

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
