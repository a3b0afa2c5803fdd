// WHIP, WHEP, RTMP and SRT.
import rtmpSRTIngress from "./rtmp-srt-ingress.mjs";
import whipBrowser from "./whip-browser.mjs";
import whipFFmpeg from "./whip-ffmpeg.mjs";
import whipInterop from "./whip-interop.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "whip-whep", dev: true, cases: [...whipBrowser, ...whipFFmpeg] },
  { name: "whip-interop", cases: whipInterop },
  { name: "rtmp-srt-ingress", cases: rtmpSRTIngress },
];
