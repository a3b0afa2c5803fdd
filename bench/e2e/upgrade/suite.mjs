// Checks that the pages load during a rolling upgrade, whichever node answers each request, and that they say so if
// they cannot, and that browsers move between releases. deploy/upgrade-test.sh builds the two other releases and
// runs it.
import path from "node:path";
import { playOnce } from "../lib/act.mjs";
import { assert } from "../lib/check.mjs";
import { moves } from "./moves.mjs";
import { pages } from "./pages.mjs";

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: {
    older: { type: "string", default: "bin/maille-released" },
    newer: { type: "string" }, // a build with another version and other bundles
    only: { type: "string", multiple: true },
  },
  async run(ctx, { older, newer, only }) {
    assert(newer, "--newer is missing: run make upgrade-test");
    ctx.binaries = { older: path.resolve(older), newer: path.resolve(newer) };
    for (const act of [pages, moves]) await playOnce(ctx, act, act.name, only);
  },
};
