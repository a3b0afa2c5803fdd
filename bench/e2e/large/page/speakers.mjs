// Participants who speak on command. With dynacast, each camera is encoded only once it has a subscriber.
const { Room, RoomEvent } = globalThis.LivekitClient;

const FRAME_RATE = 20;
// Nodes treat a constant level as noise, so the tone varies at the rate of syllables.
const SYLLABLE_HZ = 4;

const audio = new AudioContext();
const participants = new Map();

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
 * Joins with a camera and a silent microphone.
 * @param {{url: string, token: string, mutes: boolean, watches: string}} options mutes keeps the microphone muted except
 *   while speaking; watches is an identity to subscribe to
 */
async function join({ url, token, mutes, watches }) {
  const room = new Room({ dynacast: true }), gate = new GainNode(audio, { gain: 0 });
  room.on(RoomEvent.TrackPublished, (publication, { identity }) => identity === watches && publication.setSubscribed(true));
  await room.connect(url, token, { autoSubscribe: false });
  const { stream } = voice.connect(gate).connect(new MediaStreamAudioDestinationNode(audio, { channelCount: 1 }));
  await room.localParticipant.publishTrack(canvas.captureStream().getTracks()[0], { source: "camera", simulcast: false });
  const microphone = await room.localParticipant.publishTrack(stream.getTracks()[0], { source: "microphone" });
  if (mutes) await microphone.mute();
  participants.set(room.localParticipant.identity, { gate, microphone, mutes });
}

/**
 * Starts or stops speaking.
 * @param {{identity: string, on: boolean}} options
 * @returns {Promise<number>} when it happened, in Unix milliseconds
 */
async function speak({ identity, on }) {
  const { gate, microphone, mutes } = participants.get(identity), now = Date.now();
  gate.gain.value = Number(on);
  if (mutes) await (on ? microphone.unmute() : microphone.mute());
  return now;
}

globalThis.speakers = { join, speak };
