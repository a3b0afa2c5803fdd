// Back ends and agents with LiveKit's own SDKs for JavaScript and Python. They call a node that is neither
// the Raft leader nor serves the room, each call right after the one before. sdk/calls.mjs and sdk/calls.py
// make the same calls, and answers has what both must get.
import { spawn } from "node:child_process";
import { createServer } from "node:http";
import path from "node:path";
import readline from "node:readline";
import { AgentDispatchClient } from "livekit-server-sdk";
import { assert, until, within } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { python } from "../../lib/sdks.mjs";
import { file } from "../../lib/site.mjs";
import { standing } from "../../lib/standing.mjs";

const HERTZ = 880;

/** What the calls answer, in the JSON of protobuf: at least these fields, and lists of just this length. */
const answers = (name) => {
  const planned = { name: `${name}-planned`, metadata: "agenda", emptyTimeout: 300, departureTimeout: 60, maxParticipants: 5 };
  const dispatch = { agentName: "nobody's agent", room: planned.name, metadata: "fr" };
  const ada = { identity: "ada", name: "Ada L.", metadata: "chair", attributes: { hand: "up" }, state: "ACTIVE" };
  const microphone = { source: "MICROPHONE" };
  const recording = { roomName: name };
  const rule = { name, metadata: "lobby", rule: { dispatchRuleDirect: { roomName: name, pin: "1234" } } };
  return {
    "create room": planned,
    "list rooms": [planned],
    "update room metadata": { ...planned, metadata: "minutes" },
    "list rooms again": [{ ...planned, metadata: "minutes" }],
    "list nobody": [],
    "create dispatch": dispatch,
    "get dispatch": dispatch,
    "list dispatches": [dispatch],
    "delete dispatch": null,
    "list no dispatch": [],
    "delete room": null,
    "list no room": [],
    "delete no room": { error: "not_found" },

    track_published: { room: { name }, participant: { identity: "ada" }, track: microphone },
    "list the room of the token": [{ name, metadata: "from the token", maxParticipants: 3, numParticipants: 1 }],
    "list participants": [{ identity: "ada", name: "Ada", attributes: { language: "fr" }, tracks: [microphone] }],
    "update participant": ada,
    "get participant": ada,
    "get nobody": { error: "not_found" },
    "send data": null,

    "record room": { ...recording, roomComposite: { layout: "grid", audioOnly: true } },
    "record participant": { ...recording, participant: { identity: "ada" } },
    "record track": { ...recording, track: {} },
    "update layout": recording, // as before: LiveKit's server does not tell the new layout either
    "list recordings": [recording, recording, recording],
    "stop room": { ...recording, status: "EGRESS_ENDING" },
    "stop participant": { ...recording, status: "EGRESS_ENDING" },
    "stop track": { ...recording, status: "EGRESS_ENDING" },
    "list a recording": [{ ...recording, track: {} }],

    mute: { ...microphone, muted: true },
    "get muted participant": { ...ada, tracks: [{ ...microphone, muted: true }] },
    "forbid to publish": { ...ada, permission: { canSubscribe: true, canPublishData: true } },
    forward: null,
    "list forwarded": [{ identity: "ada" }],
    "remove forwarded": null,
    move: null,
    participant_joined: { room: { name: `${name}-side` }, participant: { identity: "ada" } },
    "list moved": [{ identity: "ada" }],
    remove: null,
    "list removed": [],

    "create dispatch rule": { ...rule, metadata: "desk" },
    "update dispatch rule": rule,
    "list dispatch rules": [rule],
    "delete dispatch rule": rule,
    "create trunk": { error: "invalid_argument" }, // it would take calls from anybody
  };
};

/** Whether an answer has what is wanted. null is any answer but an error. */
function fits(got, want) {
  if (want === null) return !got?.error;
  if (typeof want !== "object") return got === want;
  if (Array.isArray(want) && got?.length !== want.length) return false;
  return Boolean(got) && Object.entries(want).every(([key, value]) => fits(got[key], value));
}

async function start(ctx) {
  const backEnd = createServer(async (request, response) => {
    const body = (await request.setEncoding("utf8").toArray()).join("");
    ctx.hear(`${JSON.stringify({ body, authorization: request.headers.authorization })}\n`);
    response.end();
  });
  await new Promise((done) => backEnd.listen(0, "127.0.0.1", done));
  ctx.undo.push(() => new Promise((done) => backEnd.close(done)));
  ctx.hear = () => {};
  const deployment = await Deployment.start(ctx, {
    settings: ({ region }) => ({
      webhook: { urls: [`http://127.0.0.1:${backEnd.address().port}/`] }, record: { dir: path.join(ctx.out, `recordings-${region}`) },
    }),
  });
  ctx.deployment = deployment;
}

const show = async (ctx, ...args) => JSON.parse(await cli(ctx.binary, ...args, "--json"));

/** Whom to call, and where people join: two nodes that are not the leader. */
async function followers(ctx) {
  const { leader } = await show(ctx, "status");
  return ctx.deployment.regions.filter((region) => region !== leader);
}

/** A program with an SDK that calls the node of a region. */
function program(ctx, region, command, ...args) {
  const { key, nodes } = ctx.deployment;
  const env = { ...process.env, LIVEKIT_URL: nodes[region].ws, LIVEKIT_API_KEY: key.name, LIVEKIT_API_SECRET: key.secret };
  const child = spawn(command, args, { env, stdio: ["pipe", "pipe", "pipe"] });
  child.stdin.on("error", () => {}); // it has ended
  child.errors = "";
  child.stderr.on("data", (text) => (child.errors += text));
  child.ended = new Promise((done) => child.once("close", done).once("error", done));
  ctx.undo.push(() => (child.kill("SIGKILL"), child.ended));
  return child;
}

async function calls(ctx, language, command, script) {
  const name = `${ctx.room}-${language}`;
  const [called, home] = await followers(ctx);
  const want = answers(name);
  const wrong = [];
  const back = program(ctx, called, command, file(script), name);
  ctx.hear = (webhook) => back.exitCode === null && back.stdin.write(webhook);
  let ada;
  for await (const line of readline.createInterface({ input: back.stdout })) {
    const [step, got] = JSON.parse(line);
    if (step === "token") {
      ada = await Person.open(ctx, { name: `ada-${language}`, url: ctx.deployment.nodes[home].ws, region: home });
      ctx.people[name] = ada;
      await ada.join(got, { publish: false });
      const serving = (await show(ctx, "room", "show", name)).room.serving.flatMap((s) => s.nodes);
      assert(serving.join() === home, `the room is on ${serving}, not only on ${home}`);
      await ada.ask(10, "microphone", true);
    } else {
      if (!fits(got, want[step])) wrong.push(`${step}\n  want ${JSON.stringify(want[step])}\n  got  ${JSON.stringify(got)}`);
      if (step === "list forwarded") standing.allow({ reconnects: [ada.name] }); // the move follows
      delete want[step];
    }
  }
  await back.ended;
  assert(back.exitCode === 0, `${script} ended with ${back.exitCode}\n${wrong.join("\n")}\n${back.errors}`);
  assert(!wrong.length, wrong.join("\n"));
  assert(!Object.keys(want).length, `not called: ${Object.keys(want)}`);
  await until("ada got the message and was removed", 5, async () => {
    const data = await ada.seen({ type: "data", text: "hello", topic: "chat" });
    const removed = await ada.seen({ type: "disconnected", reason: "PARTICIPANT_REMOVED" });
    return (data.length === 1 && removed.length === 1) || (await ada.seen({}));
  });
}

const javascript = (ctx) => calls(ctx, "javascript", process.execPath, "sdk/calls.mjs");

const inPython = (release) => (ctx) => calls(ctx, `python-${release}`, python(release), "sdk/calls.py");

/** An agent gets a job by dispatch, hears a tone and publishes its pitch. */
async function agent(ctx) {
  const [called, home] = await followers(ctx);
  const worker = program(ctx, called, python("agents"), file("sdk/agent.py"), "start");
  worker.stdout.on("data", (text) => (worker.errors += text));
  const { key, nodes } = ctx.deployment;
  const ada = await Person.enter({ ...ctx, key }, ctx.room, { name: "ada", url: nodes[home].ws, region: home }, { publish: false });
  ctx.people.ada = ada;
  await ada.ask(10, "microphone", true);
  await ada.ask(5, "hum", HERTZ);
  await ada.do(5, (c) =>
    c.room.registerTextStreamHandler("lk.transcription", async (reader, from) => {
      c.note("subtitle", { from: from.identity, text: await reader.readAll(), track: reader.info.attributes["lk.transcribed_track_id"] });
    }),
  );
  const dispatches = new AgentDispatchClient(nodes[called].http, key.name, key.secret);
  const { id } = await dispatches.createDispatch(ctx.room, "python", { metadata: "fr" });
  await until("ada reads what the agent heard", 15, async () => {
    assert(worker.exitCode === null, `the worker ended with ${worker.exitCode}`);
    return (await ada.seen({ type: "subtitle" })).length > 0 || worker.errors.slice(-2000);
  });
  const [{ from, text, track }] = await ada.seen({ type: "subtitle" });
  const microphone = await ada.do(5, (c) => c.room.localParticipant.getTrackPublication("microphone").trackSid);
  const [hertz, metadata] = text.split(" Hz, ");
  assert(track === microphone && metadata === "fr" && Math.abs(hertz - HERTZ) < 30, `want ${HERTZ} Hz of ${microphone}, got ${text} of ${track}`);
  await dispatches.deleteDispatch(id, ctx.room);
  await until("the agent has left", 10, async () => (await ada.seen({ type: "left", from })).length === 1 || "still there");
}

export default [
  { name: "three nodes with webhooks start", seconds: 60, vital: true, run: start },
  { name: "the server SDK for JavaScript", seconds: 60, run: javascript },
  { name: "the newest server SDK for Python", seconds: 60, run: inPython("newest") },
  { name: "the server SDK for Python that livekit-agents uses", seconds: 60, run: inPython("agents") },
  { name: "an agent with livekit-agents", seconds: 60, run: agent },
];
