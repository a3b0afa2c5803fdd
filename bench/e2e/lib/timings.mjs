// The limits of `make bench-timings`. They hold on an idle machine only, so `make e2e` just prints these measurements.
import { assert } from "./check.mjs";

/**
 * The parts of the audio gap when a node is lost without a TCP reset, in ms.
 * - Detection: a probe after 50 ms of silence, 275 ms without an answer, and a TCP probe of 100 ms and four round trips.
 * - Signalling: the page's poll, the new WebSocket, and an offer and its answer.
 * - Chromium regards the lost path as healthy, so it checks the new one only at the next tick of a 250 ms timer. Its
 *   ClientHello meanwhile goes to the lost node, and is repeated 50, 150 and 350 ms after the first.
 * - Media: the rest of the handshake, and the jitter buffer.
 */
const DETECTION = 500, SIGNALLING = 250, CHROMIUM = 350, MEDIA = 100;
const PAGE_FAILOVER = DETECTION + SIGNALLING + CHROMIUM + MEDIA;
/** livekit-client also waits for a random time of up to 500 ms. */
const SDK_FAILOVER = PAGE_FAILOVER + 500;

/** By act, the maximum of each measurement, in the unit in which the act passes it to Report.measure. */
export const limits = {
  // A drain may freeze a 30 fps camera for 500 ms. A freeze is the interruption plus up to one frame interval on each
  // side of it, which leaves 433 ms for ICE, DTLS and a keyframe. The test camera has 8 fps: 433 + 2 * 125 ms.
  drain: { "drain: longest video freeze": 683 },
  "first-frame": {},
  "newcomer-latency": { "new subscriber: median time from receiving a frame to showing it": 100 },
  "full-resolution": { "camera: first frame to full width": 2, "screen_share: first frame to full width": 2 },
  "full-resolution-busy": { "camera, busy machine: first frame to full width": 2, "screen_share, busy machine: first frame to full width": 2 },
  "congested-link": {
    "congested link: time to the lowest layer": 3,
    // About 280 ms. One 25 kB frame of the highest layer, sent before any feedback shows the narrower link, delays
    // audio by about as much. How much of that is concealed depends on where it falls between the microphone's beeps.
    "congested link: concealed audio": 3,
    "congested link: time on the highest layer": 0,
    "recovered link: time to the highest layer": 15,
  },
  "live-stream": {
    "rtmp: longest time between two packets of a track": 100,
    "srt: longest time between two packets of a track": 100,
    "rtmp: longest silence of the speaker": 100,
    "srt: longest silence of the speaker": 100,
  },
  "proxy-nginx": { "nginx, node killed: longest audio gap": 1500 },
  "proxy-haproxy": { "haproxy, node killed: longest audio gap": 1500 },
  "proxy-caddy": { "caddy, node killed: longest audio gap": 1500 },
  "proxy-traefik": { "traefik, node killed: longest audio gap": 1500 },
  // 1.5 s, and the random delay of up to 500 ms before livekit-client reconnects.
  "proxy-frozen": { "haproxy, node frozen: longest audio gap": 2000 },
  "failover-unplugged-1pc": { "node unplugged: audio gap, 1pc": SDK_FAILOVER },
  "failover-unplugged-2pc": { "node unplugged: audio gap, 2pc": SDK_FAILOVER },
  "failover-unplugged-page": { "node unplugged: audio gap, page": PAGE_FAILOVER },
  "failover-frozen-1pc": { "node frozen: audio gap, 1pc": SDK_FAILOVER },
  "failover-frozen-2pc": { "node frozen: audio gap, 2pc": SDK_FAILOVER },
  "failover-frozen-page": { "node frozen: audio gap, page": PAGE_FAILOVER },
  "failover-twice": { "destination lost: audio gap, 1pc": 3000, "destination lost: audio gap, 2pc": 3000 },
  "failover-false-alarms": {},
  // Firefox joins again, and livekit-client then ignores updates for 2.5 s.
  "rejoin-page": { "node killed: audio gap, Firefox, page": 2500 },
  "rejoin-2pc": { "node killed: audio gap, Firefox, 2pc": 4000 },
  "group-move": { "group move: longest audio gap, Chromium": 1000, "group move: longest audio gap, Firefox": 1000 },
  "partial-outage-chromium": { "path cut: audio gap, chromium": 2000, "path repaired: audio gap, chromium": 200 },
  "partial-outage-firefox": { "path cut: audio gap, firefox": 2000, "path repaired: audio gap, firefox": 200 },
  "partial-outage-ports-page": { "media ports closed: audio gap, page": 5000 },
  "partial-outage-ports-sdk": { "media ports closed: audio gap, 1pc": 5500 },
};

/**
 * Adds a result for each limit of an act. A missing measurement fails too.
 * @param {import("./check.mjs").Report} report
 * @param {string} act
 * @returns {Promise<void>}
 */
export async function checkTimings(report, act) {
  for (const [name, limit] of Object.entries(limits[act])) {
    await report.run(name, 1, async () => {
      assert(name in report.numbers, "not measured");
      const { value, unit } = report.numbers[name];
      assert(value <= limit, `${report.figures[name]} exceeds the limit of ${limit} ${unit}`);
    });
  }
}
