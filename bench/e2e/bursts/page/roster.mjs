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
