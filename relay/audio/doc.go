// Package audio uses RFC 6464 audio levels to detect active speakers, measure their volume and select the loudest
// speakers in a room. The levels are carried in a header extension, so this also works for end-to-end encrypted audio.
// Nodes that receive the same packets reach the same result.
//
// Each subscriber hears the room.loudest loudest of the audio tracks that it is subscribed to and has not disabled.
// While one of its slots is free, only silence (-80 dBov or less for a second) is suppressed.
//
// Each node first reduces a room's microphones to a shortlist of room.loudest plus two. Most subscribers select from
// that shortlist, and only the shortlist crosses links for them. Composite recordings mix the whole shortlist. A
// subscriber that excludes more than two unmuted microphones, counting its own, selects from all of its tracks instead.
// An example is a listener who chose one interpreter. Those tracks are relayed to its node continuously.
//
// Beyond 16 audio tracks, the built-in page receives five shared streams, onto which its node switches the speakers
// without negotiation. A speaker on screen then moves to their own track, for lip sync. Stereo, encrypted and
// restricted tracks always need their own, as do all tracks unless room.loudest is 1 to 3.
//
// Screen share audio, backup codecs and tracks without audio levels are always forwarded.
//
// # The start of a turn
//
// The first word of a turn can arrive before a subscriber can play it, or before the message that unmutes it. A Backlog
// keeps it in the first case, and a Gate in the second.
//
//   - A node negotiates a microphone that has just been switched on immediately, unless participants are joining in a
//     burst. The built-in page's shared streams need no negotiation.
//   - A Backlog keeps up to 3 s of speech for a subscriber that is not ready, and catches up within 5 s: it skips
//     pauses, and after the first second it sends faster than real time. It holds only what its subscriber would have
//     received live, and a host's mute drops it. Recorders, subtitles and agents have none.
//   - The Gate on the publisher's node holds speech for up to 3 s, and forwards it once the unmute message arrives. It
//     does so only for browsers and native SDKs, and only if they have sent silence or nothing for the preceding 500
//     ms. A track that has once carried audio while it was muted is never held again.
//   - A node that does not receive a microphone yet needs one round trip to request it. Speech within that time is
//     lost.
package audio
