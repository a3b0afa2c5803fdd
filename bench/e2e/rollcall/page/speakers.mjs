/**
 * Installs window.speakers, which runs several livekit-client sessions in one tab. They subscribe to nothing. The
 * function is serialised, so it must be self-contained.
 * @param {unknown} _client
 * @param {{wordMs: number, leadMs: number, holdMs: number, amplitude: number}} options
 */
export function installSpeakers(_client, { wordMs, leadMs, holdMs, amplitude }) {
  const { LocalAudioTrack, Room, setLogLevel } = window.LivekitClient;
  const context = new AudioContext({ latencyHint: "balanced" });
  const all = [];
  setLogLevel("warn");

  const publish = ({ room, track }) => room.localParticipant.publishTrack(track, { source: "microphone" });
  // Twenty encoders of silence would take the listener's CPU time, so a muted one only runs from the turn before its
  // own.
  const idle = ({ track }) => track.sender.replaceTrack(null);

  window.speakers = {
    /** Joins without a microphone. */
    async join(url, token) {
      const room = new Room();
      all.push({ room });
      await room.connect(url, token, { autoSubscribe: false });
    },
    /** Gives everyone a new microphone, which is either published muted or not published. */
    async reset(published) {
      await Promise.all(all.map(async (speaker) => {
        if (speaker.track?.sender) await speaker.room.localParticipant.unpublishTrack(speaker.track);
        speaker.silence?.stop();
        speaker.input = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
        speaker.silence = new ConstantSourceNode(context, { offset: 0 });
        speaker.silence.connect(speaker.input);
        speaker.silence.start();
        speaker.track = new LocalAudioTrack(speaker.input.stream.getAudioTracks()[0]);
        if (!published) return;
        await speaker.track.mute();
        await publish(speaker);
        await idle(speaker);
      }));
    },
    async wake(index) {
      const track = all[index]?.track;
      await track?.sender?.replaceTrack(track.mediaStreamTrack);
    },
    /**
     * Switches a microphone on, says a word and mutes. Returns when the word started, and how long switching on took.
     */
    async turn(index, frequencies) {
      const speaker = all[index], clicked = Date.now();
      await (speaker.track.sender ? speaker.track.unmute() : publish(speaker));
      const on = Date.now(), start = context.currentTime + leadMs / 1000, voice = new OscillatorNode(context);
      frequencies.forEach((hertz, step) =>
        voice.frequency.setValueAtTime(hertz, start + (step * wordMs) / frequencies.length / 1000));
      voice.connect(new GainNode(context, { gain: amplitude })).connect(speaker.input);
      voice.start(start);
      voice.stop(start + wordMs / 1000);
      await new Promise((resolve) => { voice.onended = resolve; });
      await new Promise((resolve) => setTimeout(resolve, holdMs));
      await speaker.track.mute();
      await idle(speaker);
      return { at: on + leadMs, switchMs: on - clicked };
    },
  };
}
