// This function runs in the meeting page.

/**
 * Replaces the microphone. window.speak then plays a WAV file in base64 into it, and resolves at its end. Chromium's
 * own file capture would play the same file for every participant.
 * @returns {void}
 */
export function installMicrophone() {
  let context, microphone;
  MediaDevices.prototype.getUserMedia = async () => {
    context ??= new AudioContext();
    microphone ??= new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
    // Without a running source, the track would send nothing between turns.
    const silence = new ConstantSourceNode(context, { offset: 0 });
    silence.connect(microphone);
    silence.start();
    return microphone.stream.clone();
  };
  window.speak = async (wav) => {
    const bytes = Uint8Array.from(atob(wav), (character) => character.charCodeAt(0));
    const source = new AudioBufferSourceNode(context, { buffer: await context.decodeAudioData(bytes.buffer) });
    source.connect(microphone);
    source.start();
    await new Promise((resolve) => { source.onended = resolve; });
  };
}
