// Who joins soon after somebody else is shown the pictures since the last keyframe at once. They
// are up to 2 s old, and must not make the browser show all later ones late.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

const VIEWERS = 4;
// Seconds between two of them, so that their keyframes are of different ages.
const APART_S = 0.45;
const WATCH_S = 3;
// A picture that is as old as what was replayed would be later than this.
const LIMIT_MS = 400;

const pause = (seconds) => new Promise((r) => setTimeout(r, seconds * 1000));

/** Runs in the viewer's page: notes how long after it has arrived each picture is shown, in ms. */
function noteDelays(client) {
  client.delays = [];
  const show = client.show.bind(client);
  client.show = (track, ...rest) => {
    show(track, ...rest);
    if (track.kind !== "video") return;
    const el = track.attachedElements[0];
    const note = (_now, frame) => {
      client.delays.push(frame.expectedDisplayTime - frame.receiveTime);
      el.requestVideoFrameCallback(note);
    };
    el.requestVideoFrameCallback(note);
  };
}

async function live(ctx) {
  ctx.people.paul = await Person.enter(ctx, ctx.room, { name: "paul", url: nodes.paris.ws, region: "paris" });
  const viewers = [];
  for (let i = 0; i < VIEWERS; i++) {
    const v = await Person.open(ctx, { name: `vera-${i}`, url: nodes.marseille.ws, region: "marseille" });
    ctx.people[v.name] = v;
    await v.do(5, noteDelays);
    viewers.push(v);
  }
  await Promise.all(
    viewers.map(async (v, i) => {
      await pause(i * APART_S);
      await v.join(token(ctx.room, v.name), { publish: false });
    }),
  );
  for (const v of viewers) await until(`${v.name} shows a frame`, 10, () => v.do(5, (c) => c.delays.length > 0));
  await pause(WATCH_S);
  const middle = await Promise.all(viewers.map((v) => v.do(5, (c) => c.delays.sort((a, b) => a - b)[c.delays.length >> 1])));
  assert(middle.every((ms) => ms < LIMIT_MS), `half of the pictures are shown later than ${middle} ms after they have come`);
  ctx.report.measure("new subscriber: median time from receiving a frame to showing it", Math.max(...middle), "ms");
}

export default [{ name: "a newcomer's picture is live", seconds: 60, run: live }];
