// Package switchover tests a gradual switch from LiveKit's server to three nodes, with real processes and real media.
// Run it with make cutover-test PEER=/path/to/livekit-server, which gives it a network namespace of its own. It is
// skipped without the flags -maille and -livekit.
//
// 200 rooms come and go while the share goes from 0 to 50, back to 0, and to 100. The first rooms start on LiveKit
// before the nodes take the URL, and some rooms of each phase last until the last phase. A quarter of the rooms reuse an
// earlier name. The Raft leader is killed at a share of 50, in the middle of an SDP exchange, and returns in the last
// phase. Half of the participants use one peer connection, and the others two. Every join, resume and API call goes
// through a random node. The flag -seed selects the rooms and the nodes, but not the timing.
//
// The test does not read the nodes' record of where a room is. It asks LiveKit's own API, the nodes' admin port, and
// the clients. It fails unless:
//
//   - no room is ever open on both sides;
//   - the participants of a room are on one side, and receive each other's audio and video;
//   - every session on LiveKit lasts until its participant leaves, if necessary by resuming through another node;
//   - new rooms follow the share;
//   - an API call takes effect on the room's side, and ListRooms returns the union of both sides;
//   - requests only fail around the kill;
//   - the status says that LiveKit can be turned off at the end, and not while it has a room;
//   - once released, a name from either side opens a room on the other.
//
// With one peer connection, a track's first packets can overtake the SDP answer. pion then logs "Incoming unhandled RTP",
// but still receives the track.
package switchover
