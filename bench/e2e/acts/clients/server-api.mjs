// What a back end does to a meeting through the server API, with LiveKit's own SDK for it, as La
// Suite Meet does: every call goes to Marseille, and nobody of the room is there.
import { DataPacket_Kind, RoomServiceClient } from "livekit-server-sdk";
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";

const key = ["devkey", "secret"];
const rooms = new RoomServiceClient(nodes.marseille.http, ...key);

async function join(ctx) {
  for (const who of [
    { name: "host", url: nodes.paris.ws, region: "paris" },
    { name: "guest", url: nodes.lyon.ws, region: "lyon", v0: true },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who);
  }
}

const remote = (person, other, fn) => person.do(5, `(c, who) => { const p = c.room.remoteParticipants.get(who); return p && (${fn})(p); }`, other);

async function lists(ctx) {
  await until("both are listed", 8, async () => {
    const [room] = await rooms.listRooms([ctx.room]);
    const people = await rooms.listParticipants(ctx.room);
    return (room?.numParticipants === 2 && people.length === 2) || { room, people: people.length };
  });
}

/** Someone waits in the lobby: the host hears of it without a topic or a sender. */
async function lobby(ctx) {
  const text = JSON.stringify({ type: "participantWaiting" });
  await rooms.sendData(ctx.room, new TextEncoder().encode(text), DataPacket_Kind.RELIABLE, { destinationIdentities: ["host"] });
  await until("the host is told", 5, async () => (await ctx.people.host.seen({ type: "data", text })).length === 1 || "nothing");
  assert((await ctx.people.guest.seen({ type: "data", text })).length === 0, "the guest was told too");
}

async function hand(ctx) {
  const raised = () => remote(ctx.people.host, "guest", "(p) => p.attributes.handRaisedAt ?? ''");
  for (const at of ["2026-01-01T10:00:00Z", ""]) {
    await rooms.updateParticipant(ctx.room, "guest", { attributes: { handRaisedAt: at } });
    await until(`the hand is ${at ? "up" : "down"}`, 5, async () => (await raised()) === at || (await raised()));
  }
}

async function rename(ctx) {
  await rooms.updateParticipant(ctx.room, "guest", { name: "Guest of honour", metadata: "null" });
  await until("the host sees the new name", 5, async () => {
    const name = await remote(ctx.people.host, "guest", "(p) => p.name");
    return name === "Guest of honour" || name;
  });
}

async function mute(ctx) {
  const guest = await rooms.getParticipant(ctx.room, "guest");
  const mic = guest.tracks.find((t) => t.source === 2);
  assert(mic && !mic.muted, `the guest's microphone: ${JSON.stringify(guest.tracks.map((t) => [t.source, t.muted]))}`);
  const track = await rooms.mutePublishedTrack(ctx.room, "guest", mic.sid, true);
  assert(track.muted, "the answer does not say muted");
  for (const [who, fn] of [["guest", "(c) => c.room.localParticipant.isMicrophoneEnabled"], ["host", "(c) => c.room.remoteParticipants.get('guest').isMicrophoneEnabled"]]) {
    await until(`${who} sees that the microphone is off`, 5, async () => !(await ctx.people[who].do(5, fn)) || "still on");
  }
}

/** A listener is promoted to speaker, and back: losing the permission takes the tracks away. */
async function promote(ctx) {
  const permission = (canPublish) => ({ permission: { canPublish, canSubscribe: true, canPublishData: true } });
  await rooms.updateParticipant(ctx.room, "guest", permission(false));
  await until("the guest's tracks are gone", 8, async () => {
    const n = await remote(ctx.people.host, "guest", "(p) => p.trackPublications.size");
    return n === 0 || n;
  });
  // Until its own page has ended them too, the SDK takes the camera for still on.
  await until("the guest has none either", 8, async () => {
    const n = await ctx.people.guest.do(5, "(c) => c.room.localParticipant.trackPublications.size");
    return n === 0 || n;
  });
  await rooms.updateParticipant(ctx.room, "guest", permission(true));
  await until("the guest may publish again", 8, () => ctx.people.guest.do(5, (c) => c.room.localParticipant.permissions.canPublish));
  await ctx.people.guest.do(15, "(c) => c.camera(true)");
  await until("the host sees the guest again", 10, async () => (await ctx.people.host.received())["guest/camera"]?.frames > 3 || (await ctx.people.host.received()));
}

async function metadata(ctx) {
  const said = JSON.stringify({ recording_status: "started" });
  await rooms.updateRoomMetadata(ctx.room, said);
  for (const p of Object.values(ctx.people)) {
    await until(`${p.name} sees the room's metadata`, 5, async () => {
      const got = await p.do(5, "(c) => c.room.metadata");
      return got === said || got;
    });
  }
}

/** The host is seen and heard in a second room too, until the back end ends that. */
async function forward(ctx) {
  const other = `${ctx.room}-overflow`;
  const viewer = await Person.enter(ctx, other, { name: "viewer", url: nodes.marseille.ws, region: "marseille" }, { publish: false });
  ctx.people.viewer = viewer;
  await rooms.forwardParticipant(ctx.room, "host", other);
  await until("the viewer sees and hears the host", 15, async () => {
    const got = await viewer.received();
    return (got["host/camera"]?.frames > 10 && got["host/microphone"]?.energy > 0) || got;
  });
  await rooms.removeParticipant(other, "host");
  await until("the host is gone there", 5, async () => (await viewer.seen({ type: "left", from: "host" })).length === 1 || (await viewer.seen({})));
  assert((await ctx.people.host.do(5, (c) => c.room.state)) === "connected", "the host left the first room too");
  delete ctx.people.viewer;
  await viewer.close();
}

/** The guest goes to another room with its connection, host stays. */
async function move(ctx) {
  const other = `${ctx.room}-side`;
  await rooms.moveParticipant(ctx.room, "guest", other);
  await until("the guest is in the other room", 15, async () => {
    const people = await rooms.listParticipants(other);
    return (people.length === 1 && people[0].identity === "guest") || people.length;
  });
  const name = await ctx.people.guest.do(5, "(c) => c.room.name");
  assert(name === other, `the guest's SDK says it is in ${name}`);
  await rooms.removeParticipant(other, "guest");
  await until("the guest was removed", 5, async () => (await ctx.people.guest.seen({ type: "disconnected", reason: "PARTICIPANT_REMOVED" })).length === 1 || (await ctx.people.guest.seen({ type: "disconnected" })));
}

/** Answers that Meet tells apart by their code. */
async function refused(ctx) {
  const code = (p) => p.then(() => "done", (err) => `${err.status} ${err.code}`);
  const got = {
    nobody: await code(rooms.getParticipant(ctx.room, "nobody")),
    nowhere: await code(rooms.deleteRoom("nowhere")),
    stranger: await code(new RoomServiceClient(nodes.lyon.http, "devkey", "wrong").listRooms()),
    absent: JSON.stringify(await rooms.listRooms(["nowhere"])),
  };
  const want = { nobody: "404 not_found", nowhere: "404 not_found", stranger: "401 unauthenticated", absent: "[]" };
  assert(JSON.stringify(got) === JSON.stringify(want), JSON.stringify(got));
}

async function end(ctx) {
  await rooms.deleteRoom(ctx.room);
  await until("the host is sent away", 5, async () => (await ctx.people.host.seen({ type: "disconnected", reason: "ROOM_DELETED" })).length === 1 || (await ctx.people.host.seen({ type: "disconnected" })));
  assert((await rooms.listRooms([ctx.room])).length === 0, "the room is still there");
}

export default [
  { name: "two people of two regions", seconds: 60, run: join, vital: true },
  { name: "a third node lists the room and its people", seconds: 15, run: lists },
  { name: "the lobby opens", seconds: 15, run: lobby },
  { name: "a hand goes up and down", seconds: 20, run: hand },
  { name: "a participant is renamed", seconds: 15, run: rename },
  { name: "a microphone is muted", seconds: 20, run: mute },
  { name: "a listener is promoted", seconds: 45, run: promote },
  { name: "the room's metadata reaches everyone", seconds: 20, run: metadata },
  { name: "refusals have the codes that Meet knows", seconds: 20, run: refused },
  { name: "a participant appears in a second room", seconds: 45, run: forward },
  { name: "a participant is moved to another room and removed", seconds: 45, run: move, allow: { reconnects: ["guest"] } },
  { name: "the room is deleted", seconds: 20, run: end },
];
