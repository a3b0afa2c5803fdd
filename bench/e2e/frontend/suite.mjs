// Compares the built-in page with that of an older release, in one run. Each act measures one figure.
import path from "node:path";
import { asked, playOnce } from "../lib/act.mjs";
import { firstVisit } from "./firstvisit.mjs";
import { mainThread } from "./mainthread.mjs";

/** They find the older release's binary in ctx.older. */
const acts = [firstVisit, mainThread];

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { older: { type: "string", default: "bin/maille-released" }, only: { type: "string", multiple: true } },
  async run(ctx, { older, only }) {
    ctx.older = path.resolve(older);
    for (const act of acts.filter((one) => asked(only, one))) await playOnce(ctx, act, act.name, only);
  },
};
