// What a back end does with LiveKit's server SDK for JavaScript. calls.py does the same with the one
// for Python, and ../acts/clients/server-sdks.mjs has what each call must answer. Every answer is printed as a line of
// JSON. LIVEKIT_URL, LIVEKIT_API_KEY and LIVEKIT_API_SECRET say where the server is.
import readline from "node:readline";
import {
  AccessToken, DataPacket_Kind, DirectFileOutput, EncodedFileOutput, LiveKitAPI, RoomConfiguration, SIPDispatchRuleInfo, WebhookReceiver,
} from "livekit-server-sdk";

const name = process.argv[2];
const { room: rooms, agentDispatch, egress, sip } = new LiveKitAPI();

const plain = (answer) => (Array.isArray(answer) ? answer.map(plain) : (answer?.toJson?.() ?? answer ?? null));

/** Prints what a call answers, or the code of its error. */
async function say(step, call) {
  const answer = await call.catch((err) => {
    if (!err.code) throw err;
    return { error: err.code };
  });
  console.log(JSON.stringify([step, plain(answer)]));
  return answer;
}

const receiver = new WebhookReceiver(process.env.LIVEKIT_API_KEY, process.env.LIVEKIT_API_SECRET);
const webhooks = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** Takes webhooks until one tells this event. */
async function hear(event, room) {
  for (;;) {
    const { body, authorization } = JSON.parse((await webhooks.next()).value);
    const told = await receiver.receive(body, authorization);
    if (told.event !== event || told.room.name !== room) continue;
    console.log(JSON.stringify([event, plain(told)]));
    return told;
  }
}

// A room before its meeting.
const planned = `${name}-planned`;
await say("create room", rooms.createRoom({ name: planned, metadata: "agenda", emptyTimeout: 300, departureTimeout: 60, maxParticipants: 5 }));
await say("list rooms", rooms.listRooms([planned]));
await say("update room metadata", rooms.updateRoomMetadata(planned, "minutes"));
await say("list rooms again", rooms.listRooms([planned]));
await say("list nobody", rooms.listParticipants(planned));
const { id: dispatch } = await say("create dispatch", agentDispatch.createDispatch(planned, "nobody's agent", { metadata: "fr" }));
await say("get dispatch", agentDispatch.getDispatch(dispatch, planned));
await say("list dispatches", agentDispatch.listDispatch(planned));
await say("delete dispatch", agentDispatch.deleteDispatch(dispatch, planned));
await say("list no dispatch", agentDispatch.listDispatch(planned));
await say("delete room", rooms.deleteRoom(planned));
await say("list no room", rooms.listRooms([planned]));
await say("delete no room", rooms.deleteRoom(planned));

// Someone joins with a token from here, and turns the microphone on.
const token = new AccessToken(undefined, undefined, { identity: "ada", name: "Ada", attributes: { language: "fr" } });
token.addGrant({ roomJoin: true, room: name });
token.roomConfig = new RoomConfiguration({ metadata: "from the token", maxParticipants: 3 });
await say("token", token.toJwt());
const { track } = await hear("track_published", name);

await say("list the room of the token", rooms.listRooms([name]));
await say("list participants", rooms.listParticipants(name));
await say("update participant", rooms.updateParticipant(name, "ada", { name: "Ada L.", metadata: "chair", attributes: { language: "", hand: "up" } }));
await say("get participant", rooms.getParticipant(name, "ada"));
await say("get nobody", rooms.getParticipant(name, "nobody"));
await say("send data", rooms.sendData(name, new TextEncoder().encode("hello"), DataPacket_Kind.RELIABLE, { destinationIdentities: ["ada"], topic: "chat" }));

// Recordings.
const file = (filepath) => ({ file: new EncodedFileOutput({ filepath }) });
const composite = await say("record room", egress.startRoomCompositeEgress(name, file(`${name}/room`), { layout: "grid", audioOnly: true }));
const participant = await say("record participant", egress.startParticipantEgress(name, "ada", file(`${name}/ada`)));
const single = await say("record track", egress.startTrackEgress(name, new DirectFileOutput({ filepath: `${name}/track` }), track.sid));
await say("update layout", egress.updateLayout(composite.egressId, "speaker"));
await say("list recordings", egress.listEgress({ roomName: name, active: true }));
await say("stop room", egress.stopEgress(composite.egressId));
await say("stop participant", egress.stopEgress(participant.egressId));
await say("stop track", egress.stopEgress(single.egressId));
await say("list a recording", egress.listEgress({ egressId: single.egressId }));

// What a moderator does.
await say("mute", rooms.mutePublishedTrack(name, "ada", track.sid, true));
await say("get muted participant", rooms.getParticipant(name, "ada"));
await say("forbid to publish", rooms.updateParticipant(name, "ada", { permission: { canSubscribe: true, canPublish: false, canPublishData: true } }));
await say("forward", rooms.forwardParticipant(name, "ada", `${name}-overflow`));
await say("list forwarded", rooms.listParticipants(`${name}-overflow`));
await say("remove forwarded", rooms.removeParticipant(`${name}-overflow`, "ada"));
await say("move", rooms.moveParticipant(name, "ada", `${name}-side`));
await hear("participant_joined", `${name}-side`);
await say("list moved", rooms.listParticipants(`${name}-side`));
await say("remove", rooms.removeParticipant(`${name}-side`, "ada"));
await say("list removed", rooms.listParticipants(`${name}-side`));

// Phones.
const rule = await say("create dispatch rule", sip.createSipDispatchRule({ type: "direct", roomName: name, pin: "1234" }, { name, metadata: "desk" }));
const changed = new SIPDispatchRuleInfo({ name, metadata: "lobby", rule: rule.rule });
await say("update dispatch rule", sip.updateSipDispatchRule(rule.sipDispatchRuleId, changed));
await say("list dispatch rules", sip.listSipDispatchRule({ dispatchRuleIds: [rule.sipDispatchRuleId] }));
await say("delete dispatch rule", sip.deleteSipDispatchRule(rule.sipDispatchRuleId));
await say("create trunk", sip.createSipInboundTrunk("desk", ["+33123456789"]));
process.exit(0);
