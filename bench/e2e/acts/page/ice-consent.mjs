// @ts-check
// Firefox reports "disconnected" when consent checks are lost. The standing checks fail if the page then reconnects.
import { until } from "../../lib/check.mjs";
import { all, Deployment } from "../../lib/deployment.mjs";
import { Playback } from "../../lib/playback.mjs";

/** @typedef {Record<string, any>} Context what lib/act.mjs passes to each case of an act */

/** Longer than the page waits for a silent connection. */
const DISCONNECTED_MS = 5000;

/** Runs in the page before it joins. Records when each peer connection first becomes disconnected. */
function recordDisconnections() {
  const times = new Map();
  Object.assign(window, { disconnectedAt: times });
  window.RTCPeerConnection = class extends RTCPeerConnection {
    /** @param {RTCConfiguration} [configuration] */
    constructor(configuration) {
      super(configuration);
      this.addEventListener("connectionstatechange", () => {
        if (this.connectionState === "disconnected" && !times.has(this)) times.set(this, Date.now());
      });
    }
  };
}

/** @param {Context} ctx */
async function loseChecks(ctx) {
  const region = "paris", client = "page";
  const deployment = /** @type {Context} */ (await Deployment.start(ctx, {
    regions: [region], pathOf: () => ({ rtt: 40 }),
  }));
  const [ann, bob] = await all([
    deployment.enter({ name: "ann", browser: "chromium", client, region }),
    deployment.enter({ name: "bob", browser: "firefox", client, region, prepare: recordDisconnections }),
  ]);
  await all([ann, bob].map((person) => person.ask(10, "camera", true)));
  const videos = await all([Playback.observe(ann, "bob", "camera"), Playback.observe(bob, "ann", "camera")]);
  const play = () => all(videos.map((video) => video.advances("decoded", 5)));
  await play();
  await deployment.network.sites.firefox.dropStunResponses();
  await until("both of Firefox's connections have been disconnected", 25, async () => {
    const times = await bob.do(5, () => [...Reflect.get(window, "disconnectedAt").values()]);
    return (times.length === 2 && Date.now() - Math.max(...times) > DISCONNECTED_MS) || times;
  });
  await play();
}

export default {
  name: "page-ice-consent",
  cases: [{ name: "lost consent checks cause no reconnect in Firefox", seconds: 90, run: loseChecks }],
};
