// Subtitles as La Suite Meet gets them: its back end dispatches an agent to the room, and a worker takes
// the job, joins with the token of the job, hears a microphone and publishes what was said. Here the worker
// is a page that speaks the protocol of LiveKit's agent workers in JSON, and what is said is a tone.
import { AgentDispatchClient } from "livekit-server-sdk";
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

const dispatches = new AgentDispatchClient(nodes.marseille.http, "devkey", "secret");
const HERTZ = 880;

async function join(ctx) {
  for (const who of [
    { name: "speaker", url: nodes.paris.ws, region: "paris" },
    { name: "reader", url: nodes.lyon.ws, region: "lyon", v0: true },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: false });
  }
  await ctx.people.speaker.ask(10, "microphone", true);
  await ctx.people.speaker.ask(5, "hum", HERTZ);
  await ctx.people.reader.do(5, (c) => {
    c.room.registerTextStreamHandler("lk.transcription", async (reader, from) => {
      c.note("subtitle", { from: from.identity, text: await reader.readAll(), track: reader.info.attributes["lk.transcribed_track_id"] });
    });
  });
}

/** Runs in the worker's page until its socket closes. */
function work(c, url, access) {
  const socket = new WebSocket(`${url}/agent?protocol=1&access_token=${access}`);
  const say = (message) => socket.send(JSON.stringify(message));
  const subtitle = async () => {
    // Without a track, toneOf returns immediately, and the loop below would block the page.
    while (c.seen({ type: "subscribed", from: "speaker" }).length === 0) await new Promise((resolve) => c.room.once("trackSubscribed", resolve));
    let hertz = 0;
    while (!hertz) hertz = await c.toneOf("speaker", "microphone"); // takes a quarter of a second
    await c.room.localParticipant.sendText(`${Math.round(hertz)} Hz`, {
      topic: "lk.transcription",
      attributes: { "lk.transcribed_track_id": c.publication("speaker", "microphone").trackSid, "lk.transcription_final": "true" },
    });
  };
  socket.onopen = () => say({ register: { type: "JT_ROOM", agentName: "subtitles", version: "1" } });
  socket.onmessage = async ({ data }) => {
    const { register, availability, assignment, termination } = JSON.parse(data);
    if (register) c.note("registered");
    if (availability) say({ availability: { jobId: availability.job.id, available: true, participantIdentity: "agent", participantName: "Subtitles" } });
    if (assignment) {
      c.note("assigned", { metadata: assignment.job.metadata });
      say({ updateJob: { jobId: assignment.job.id, status: "JS_RUNNING" } });
      await c.join({ url, token: assignment.token, publish: false });
      await subtitle();
    }
    if (termination) {
      await c.leave();
      say({ updateJob: { jobId: termination.jobId, status: "JS_SUCCESS" } });
    }
  };
}

async function register(ctx) {
  const worker = await Person.open(ctx, { name: "worker", url: nodes.lyon.ws, region: "lyon" });
  ctx.people.worker = worker;
  await worker.do(5, work, worker.url, token("", "worker", { grants: { agent: true, roomJoin: false } }));
  await until("the worker is registered", 8, async () => (await worker.seen({ type: "registered" })).length === 1 || "no answer");
}

async function subtitles(ctx) {
  const t0 = Date.now();
  const { id } = await dispatches.createDispatch(ctx.room, "subtitles", { metadata: "fr" });
  const { reader, speaker, worker } = ctx.people;
  await until("the reader has a subtitle", 20, async () => (await reader.seen({ type: "subtitle" })).length > 0 || (await worker.seen({})));
  ctx.report.figure("subtitles after their dispatch", `${Date.now() - t0} ms`);
  const [got] = await reader.seen({ type: "subtitle" });
  const mic = await speaker.do(5, (c) => c.room.localParticipant.getTrackPublication("microphone").trackSid);
  assert(got.from === "agent" && got.track === mic && Math.abs(parseInt(got.text, 10) - HERTZ) < 30, `want ${HERTZ} Hz of ${mic} from agent, got ${JSON.stringify(got)}`);
  assert(await reader.do(5, (c) => c.room.remoteParticipants.get("agent").isAgent), "the reader's SDK does not know the agent as one");
  assert((await worker.seen({ type: "assigned", metadata: "fr" })).length === 1, "the job had not the metadata of its dispatch");

  await dispatches.deleteDispatch(id, ctx.room);
  await until("the agent has left", 10, async () => (await reader.seen({ type: "left", from: "agent" })).length === 1 || "still there");
}

export default [
  { name: "one person speaks, another reads", seconds: 60, vital: true, run: join },
  { name: "a worker registers", seconds: 30, vital: true, run: register },
  { name: "subtitles by an agent", seconds: 60, run: subtitles },
];
