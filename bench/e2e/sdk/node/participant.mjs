// Like ../participant.py, with LiveKit's SDK for Node.js. That SDK has no data tracks, and cannot mute a track.
import { setTimeout as sleep } from "node:timers/promises";
import {
  AudioFrame, AudioSource, AudioStream, LocalAudioTrack, Room, RoomEvent, TrackPublishOptions, TrackSource,
} from "@livekit/rtc-node";

const SAMPLE_RATE = 16_000;
const SEND_INTERVAL_MS = 200;
const AUDIBLE_AMPLITUDE = 1500;

const report = (kind, peer = "") => console.log(JSON.stringify({ kind, peer }));

async function listen(track, peer) {
  for await (const { data } of new AudioStream(track, { sampleRate: SAMPLE_RATE, frameSizeMs: 200 })) {
    if (data.some((sample) => sample > AUDIBLE_AMPLITUDE)) report("audio", peer);
  }
}

async function hum(source) {
  const tone = Int16Array.from({ length: 1600 }, (_, i) => 9000 * Math.sin(2 * Math.PI * 440 * i / SAMPLE_RATE));
  for (;;) await source.captureFrame(new AudioFrame(tone, SAMPLE_RATE, 1, tone.length));
}

const room = new Room();
room.on(RoomEvent.DataReceived, (payload) => report("message", new TextDecoder().decode(payload)));
room.on(RoomEvent.TrackSubscribed, (track, _, { identity }) => listen(track, identity));
room.on(RoomEvent.ParticipantDisconnected, ({ identity }) => report("left", identity));
room.on(RoomEvent.Reconnected, () => report("reconnected"));
await room.connect(process.argv[2], process.argv[3], { autoSubscribe: true });
const me = room.localParticipant;

const source = new AudioSource(SAMPLE_RATE, 1, 200);
const options = new TrackPublishOptions({ source: TrackSource.SOURCE_MICROPHONE });
await me.publishTrack(LocalAudioTrack.createAudioTrack("microphone", source), options);
hum(source);

for (; ; await sleep(SEND_INTERVAL_MS)) {
  await me.publishData(new TextEncoder().encode(me.identity), { reliable: true })
    .catch((err) => console.error(`cannot send: ${err}`));
}
