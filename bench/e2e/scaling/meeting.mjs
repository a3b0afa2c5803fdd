// Small meetings in Chromium, and the check that their participants were never dropped.
import { assert, until } from "../lib/check.mjs";
import { Person } from "../lib/people.mjs";

// All nodes and browsers share one host.
const SMALL_VIDEO = { videoCaptureDefaults: { resolution: { width: 320, height: 180 } }, publishDefaults: { simulcast: false } };
const MIN_FRAMES = 16;

/** Lets a participant join with a camera and a microphone. connect holds options of Room.connect. */
export async function enter(ctx, room, name, url, connect = {}) {
  ctx.people[name] = await Person.enter(ctx, room, { name, url }, { room: SMALL_VIDEO, connect });
  return ctx.people[name];
}

/** Waits until each participant decodes new video from all the others, and has audio. A failover resets the counters. */
export function mediaFlows(people) {
  return Promise.all(people.flatMap((viewer) => people.filter((from) => from !== viewer).map((from) => {
    let lowest = Infinity;
    return until(`${viewer.name} sees and hears ${from.name}`, 3, async () => {
      const all = await viewer.received();
      const frames = all[`${from.name}/camera`]?.frames;
      lowest = Math.min(lowest, frames ?? Infinity);
      return (frames >= lowest + MIN_FRAMES && all[`${from.name}/microphone`]?.energy > 0) || all;
    });
  })));
}

/** Fails if a participant has lost its session, or has seen another one leave. Resumes are allowed. */
export async function assertNobodyDropped(people) {
  for (const person of people) {
    const events = (await person.seen({})).filter((e) => ["disconnected", "left"].includes(e.type));
    const sid = await person.do(5, (client) => client.room.localParticipant.sid);
    assert(events.length === 0 && sid === person.joined.sid, `${person.name} joined as ${person.joined.sid}, is ${sid}, and saw ${JSON.stringify(events)}`);
  }
}
