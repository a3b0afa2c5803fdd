// A participant as in La Suite Meet: it plays every microphone, shows nine cameras, and may publish a microphone and a VP9 camera.
const { Room, RoomEvent, Track } = globalThis.LivekitClient;

const TILES = 9;
const POLL_MS = 50;

const room = new Room({ adaptiveStream: true, dynacast: true, publishDefaults: { videoCodec: "vp9" } });
const tiles = [];
const reconnects = [];

const publications = (kind) => [...room.remoteParticipants.values()].flatMap((p) => [...p.trackPublications.values()]).filter((t) => t.kind === kind);
const subscribedMicrophones = () => publications(Track.Kind.Audio).filter((t) => t.track).length;

for (const event of [RoomEvent.Reconnecting, RoomEvent.SignalReconnecting, RoomEvent.Disconnected]) room.on(event, () => reconnects.push(event));
room.on(RoomEvent.TrackSubscribed, (track, publication) => {
  if (track.kind === Track.Kind.Audio) {
    track.attach();
  } else if (!publication.isMuted && tiles.length < TILES) {
    const element = document.body.appendChild(document.createElement("video"));
    track.attach(element);
    tiles.push({ track, element });
  }
});

/** Resolves to the milliseconds from start until done() is true, or to null after timeoutMs. */
async function timeUntil(start, timeoutMs, done) {
  while (!done()) {
    if (performance.now() - start > timeoutMs) return null;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return Math.round(performance.now() - start);
}

/**
 * Joins the meeting. The times are from the call of connect(), and null if the step did not complete.
 * @param {{url: string, token: string, microphones: number, publish: boolean, timeoutMs: number}} options
 * @returns {Promise<Record<string, number | null>>} milliseconds
 */
export async function join({ url, token, microphones, publish, timeoutMs }) {
  const local = publish ? await room.localParticipant.createTracks({ audio: true, video: true }) : []; // as in Meet's lobby
  const start = performance.now();
  const audio = timeUntil(start, timeoutMs, () => subscribedMicrophones() >= microphones);
  // An element has a width once it has a decoded frame.
  const video = timeUntil(start, timeoutMs, () => tiles.filter((t) => t.element.videoWidth > 0).length === TILES);
  await room.connect(url, token);
  const connected = Math.round(performance.now() - start);
  await Promise.all(local.map((track) => room.localParticipant.publishTrack(track)));
  const published = Math.round(performance.now() - start);
  return { connected, published, audio: await audio, video: await video };
}

/**
 * Returns the counters so far.
 * @returns {Promise<{reconnects: string[], microphones: number, audioEnergy: number, offerBytes: number, videos: object[]}>}
 */
export async function counters() {
  const connection = room.engine.pcManager?.publisher;
  const inbound = [...((await connection?.getStats())?.values() ?? [])].filter((s) => s.type === "inbound-rtp");
  const videos = tiles.map(({ track }) => inbound.find((s) => s.trackIdentifier === track.mediaStreamTrack.id) ?? {});
  return {
    reconnects,
    microphones: subscribedMicrophones(),
    audioEnergy: inbound.reduce((sum, s) => sum + (s.totalAudioEnergy ?? 0), 0),
    offerBytes: connection?.getLocalDescription()?.sdp.length ?? 0,
    videos: videos.map((s) => ({ frames: s.framesDecoded ?? 0, frozenSeconds: s.totalFreezesDuration ?? 0, height: s.frameHeight ?? 0 })),
  };
}

globalThis.participant = { join, counters };
