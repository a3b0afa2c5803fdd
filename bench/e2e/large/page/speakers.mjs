// A participant who speaks on command. There is one at a time, because each costs CPU time that the measured page needs.
const { LocalAudioTrack, Room, RoomEvent, VideoQuality } = globalThis.LivekitClient;

const FRAME_RATE = 15;
// Nodes treat a constant level as noise, so the tone varies at the rate of syllables.
const SYLLABLE_HZ = 4;

const audio = new AudioContext({ sampleRate: 48000 });
let current;

const canvas = Object.assign(document.createElement("canvas"), { width: 320, height: 180 });
setInterval(() => {
  const context = canvas.getContext("2d");
  context.fillStyle = `hsl(${performance.now() / 20} 40% 45%)`;
  context.fillRect(0, 0, canvas.width, canvas.height);
}, 1000 / FRAME_RATE);

const voice = new GainNode(audio, { gain: 0.25 });
const tone = new OscillatorNode(audio, { type: "sawtooth", frequency: 220 });
const syllables = new OscillatorNode(audio, { frequency: SYLLABLE_HZ });
tone.connect(voice);
syllables.connect(new GainNode(audio, { gain: 0.2 })).connect(voice.gain);
tone.start();
syllables.start();

/**
 * Replaces the participant with one that has a camera and a silent microphone.
 * @param {{url: string, token: string, mutes: boolean, watches: string}} options mutes keeps the microphone muted until
 *   speak is called; watches is an identity to subscribe to
 */
async function join({ url, token, mutes, watches }) {
  const room = new Room({ dynacast: true }), gate = new GainNode(audio, { gain: 0 });
  const watch = (publication) => {
    publication.setSubscribed(true);
    if (publication.kind === "video") publication.setVideoQuality(VideoQuality.MEDIUM);
  };
  room.on(RoomEvent.TrackPublished, (publication, { identity }) => identity === watches && watch(publication));
  current?.gate.disconnect();
  await current?.room.disconnect();
  await room.connect(url, token, { autoSubscribe: false });
  room.remoteParticipants.get(watches)?.trackPublications.forEach(watch);
  const { stream } = voice.connect(gate).connect(new MediaStreamAudioDestinationNode(audio, { channelCount: 1 }));
  await room.localParticipant.publishTrack(canvas.captureStream().getTracks()[0], { source: "camera", simulcast: false });
  const microphone = new LocalAudioTrack(stream.getTracks()[0]);
  if (mutes) await microphone.mute();
  await room.localParticipant.publishTrack(microphone, { source: "microphone" });
  current = { room, gate, microphone };
}

/**
 * Unmutes and starts speaking at the same instant.
 * @returns {Promise<number>} when it happened, in Unix milliseconds
 */
async function speak() {
  const now = Date.now();
  current.gate.gain.value = 1;
  if (current.microphone.isMuted) await current.microphone.unmute();
  return now;
}

globalThis.speakers = { join, speak };
