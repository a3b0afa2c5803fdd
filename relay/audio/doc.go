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
// The first word of a turn can arrive before a subscriber can play it, or before the message that unmutes it. A Backlog
// keeps it in the first case, and a Gate in the second.
package audio
