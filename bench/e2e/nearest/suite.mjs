// Measures region learning with real browsers.
import { playOnce } from "../lib/act.mjs";
import { learning } from "./learning.mjs";

/** @type {import("../lib/suite.mjs").Suite} */
export default { run: (ctx) => playOnce(ctx, learning) };
