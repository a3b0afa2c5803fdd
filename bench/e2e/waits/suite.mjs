// Times what people wait for outside the call itself, through the interface that they use: on a usual input, and on one
// ten times as large. It has no goals, and prints its figures.
import { asked, playOnce } from "../lib/act.mjs";
import { backend } from "./backend.mjs";
import { chatFiles } from "./chatfiles.mjs";
import { host } from "./host.mjs";

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { only: { type: "string", multiple: true }, "recording-seconds": { type: "string", default: "360" } },
  async run(ctx, { only, "recording-seconds": seconds }) {
    ctx.recordingSeconds = Number(seconds);
    for (const act of [backend, chatFiles, host].filter((one) => asked(only, one))) await playOnce(ctx, act, act.name, only);
  },
};
