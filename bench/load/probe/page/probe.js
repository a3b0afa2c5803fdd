// @ts-check
// Joins the meeting of a probe.Order with the built-in page's client, and posts a result.Probe.
import { TrackType } from "../../../../node/web/page/client/messages.js";
import { Session } from "../../../../node/web/page/client/session.js";
import { Meter } from "./meter.js";

/** In ms. The first frame is looked for more often. */
const SAMPLE_INTERVAL = 250, FIRST_FRAME_INTERVAL = 20, RETRY_INTERVAL = 300;

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

for (const track of (await navigator.mediaDevices.getUserMedia({ audio: true })).getTracks()) track.stop();
/**
 * @type {{url: string, token: string, tiles: {Width: number, Height: number}[] | null, identities: string[] | null,
 *   from: string, until: string}}
 */
const order = await (await fetch("../order")).json();
const started = performance.now(), meter = new Meter(), outcome = { first_frame_ms: 0, error: "it has not joined" };
/** @type {Map<MediaStreamTrack, HTMLMediaElement>} */
const players = new Map();
let connecting = false;

const ignore = () => {};
const session = new Session({
  bases: [order.url.replace(/^ws/, "http")], regions: [], token: order.token,
  on: { changed: arrange, event: (event) => event.type === "lost" && connect() },
});

async function connect() {
  if (connecting) return;
  connecting = true;
  for (let resume = session.begun; connecting; resume = false) {
    try {
      await session.connect(resume);
      outcome.error = "";
      connecting = false;
    } catch (error) {
      outcome.error = `it cannot connect: ${error}`;
      await sleep(RETRY_INTERVAL);
    }
  }
  arrange();
}

/** Subscribes to the first videos that are on, and plays all that is subscribed. */
function arrange() {
  const tiles = order.tiles ?? [], identities = order.identities ?? [];
  const videos = [...new Set(identities)].flatMap((name) => session.roster.participants.get(name)?.tracks ?? [])
    .filter((track) => track.type === TrackType.VIDEO && !track.muted).slice(0, tiles.length);
  const sizes = new Map(videos.map(({ sid }, i) => [sid, { width: tiles[i].Width, height: tiles[i].Height, fps: 0 }]));
  session.watch(sizes);
  const wanted = videos.flatMap(({ sid }) => session.media.get(sid) ?? [])
    .concat(session.subscriptions.audible(session.media));
  for (const [track, player] of players) {
    if (wanted.includes(track)) continue;
    player.remove();
    players.delete(track);
  }
  for (const track of wanted.filter((track) => !players.has(track))) {
    const player = Object.assign(document.createElement("video"), { autoplay: true, hidden: true });
    player.srcObject = new MediaStream([track]);
    players.set(track, document.body.appendChild(player));
  }
}

async function sample() {
  const playing = [...players.keys()].map((track) => track.id), measuring = Date.now() >= Date.parse(order.from);
  const report = await session.subscriber?.pc.getStats().catch(ignore);
  report?.forEach((/** @type {any} */ stats) => {
    if (stats.type !== "inbound-rtp") return;
    if (stats.framesDecoded) outcome.first_frame_ms ||= performance.now() - started;
    meter.add(stats.id, measuring && playing.includes(stats.trackIdentifier) ? stats.kind : "ignored", stats);
  });
}

connect();
while (Date.now() < Date.parse(order.until)) {
  await sample();
  await sleep(outcome.first_frame_ms || Date.now() >= Date.parse(order.from) ? SAMPLE_INTERVAL : FIRST_FRAME_INTERVAL);
}
await fetch("../report", { method: "POST", body: JSON.stringify({ ...meter.finish(), ...outcome }) });
session.send({ leave: {} });
