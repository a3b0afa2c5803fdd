// Package ledger compares what the participants of a room receive with what the room's script says they should.
//
// Nothing that the server announces changes what is expected. The package uses no socket and no clock: times are
// arguments, relative to the start of the script.
//
// # Rules
//
// Participants speak one at a time, in turns that pass from region to region. A microphone is tested only if it gets a
// turn. Audio is counted in units of 20 ms, and each displayed tile is sampled every 100 ms. A chat message counts if
// it arrives at most 3 s after the end of the run, and repeated packets are discarded as SDKs do. The expected frame
// rate is the camera's, or half of it where the built-in page asks for that. The limits for latency and lip sync grow
// by three times the emulated one-way delay between two participants, which allows for one retransmission. The goal for
// timely chat applies to the worst subscriber.
//
// A participant has 3 s to join, and 6 s to appear in rosters. A tile has 2 s to start or to change its resolution.
// Speech in the 200 ms before a mute is not expected. With built_in_page in a room of 200 or more, and with --link, a
// roster needs only those with a camera or microphone on. Participants that are not in the scenario fill the remaining
// tiles, and are not counted. A single participant is judged only on at least a second of audio or video.
//
// The start of a turn is its first 400 ms of speech. A packet of it counts if it arrives within 5 s of that start, on a
// stream that the server's latest SDP names, because a browser plays no other. Like livekit-client, a participant also
// ignores it while the track is announced as muted, unless it behaves like the built-in page. The latency runs from the
// time in the script, so it includes the speaker's wait for a publication. Outside a roll call, a run does not wait for
// the deadlines of its last turns, and leaves them out.
//
// Speech that never arrives adds up to one gap across speakers and pauses. A lost connection counts as an audio gap
// even if nobody speaks, provided that a video is displayed.
package ledger
