// The limits of `make bench-timings`. They hold on an idle machine only, so `make e2e` just prints these measurements.
import { assert } from "./check.mjs";

/** By act, the maximum of each measurement, in the unit in which the act passes it to Report.measure. */
export const limits = {
  // A drain may freeze a 30 fps camera for 500 ms. A freeze is the interruption plus up to one frame interval on each
  // side of it, which leaves 433 ms for ICE, DTLS and a keyframe. The test camera has 8 fps: 433 + 2 * 125 ms.
  drain: { "drain: longest video freeze": 683 },
  newcomers: {},
  live: { "new subscriber: median time from receiving a frame to showing it": 100 },
  sharp: { "camera: first frame to full width": 2, "screen_share: first frame to full width": 2 },
  "sharp-busy": { "camera, busy machine: first frame to full width": 2, "screen_share, busy machine: first frame to full width": 2 },
  narrow: {
    "congested link: time to the lowest layer": 3,
    "congested link: concealed audio": 3,
    "congested link: time on the highest layer": 0,
    "recovered link: time to the highest layer": 15,
  },
  broadcast: {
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
  "failover-unplugged-1pc": { "node unplugged: audio gap, 1pc": 1200 },
  "failover-unplugged-2pc": { "node unplugged: audio gap, 2pc": 1200 },
  "failover-unplugged-page": { "node unplugged: audio gap, page": 1000 },
  "failover-frozen-1pc": { "node frozen: audio gap, 1pc": 1200 },
  "failover-frozen-2pc": { "node frozen: audio gap, 2pc": 1200 },
  "failover-frozen-page": { "node frozen: audio gap, page": 1000 },
  "failover-twice": { "destination lost: audio gap, 1pc": 3000, "destination lost: audio gap, 2pc": 3000 },
  "failover-false-alarms": {},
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
