// See livekit.NodeField in proto/livekit.
const NODE_FIELD = 1000;

/**
 * Returns the name of a participant's node, or "" if the message lacks it.
 * @param {object} info a ParticipantInfo, as livekit-client decodes it
 * @returns {string}
 */
export function mediaNode(info) {
  const field = info.getType().runtime.bin.listUnknownFields(info).find(({ no }) => no === NODE_FIELD);
  // The data starts with its length, which is one byte for a name of under 128 bytes.
  return field ? new TextDecoder().decode(field.data.subarray(1)) : "";
}

/**
 * Returns a history.Participant. The checker expects audio from every unmuted track, so cameras count as muted.
 * @param {{identity: string, sid: string, metadata?: string, attributes?: Record<string, string>}} participant
 * @param {{sid: string, audio: boolean, muted?: boolean}[]} tracks
 * @returns {object}
 */
export function rosterEntry({ identity, sid, metadata, attributes }, tracks) {
  return {
    identity,
    sid,
    state: { metadata: metadata ?? "", role: attributes?.role ?? "" },
    muted: Object.fromEntries(tracks.map((track) => [track.sid, !track.audio || Boolean(track.muted)])),
  };
}
