// Package room implements one room on one node: the local participants, the tracks they publish, and the subscriptions
// to those tracks.
//
// Every node that serves a room has one Room. Its state is owned by a single goroutine, the loop (room.go). Sockets,
// peer connections and links post functions to the loop. Media bypasses the loop: packets flow directly from a
// publisher's relay track to the track's sinks, which are clients and links.
//
// This package contains the loop and sequences events. Its subpackages implement everything else, and each owns its
// state: roster (the participants on all nodes), clientview (the updates sent to clients), liveness (session timeouts),
// exchange (the protocol between nodes), media (tracks), data (packets, blobs and data tracks) and quirks
// (client-specific workarounds).
//
// Every output asks package disclosure what its recipient may receive.
//
// fault.go limits the damage of a panic.
//
// # Joining
//
//  1. Session.Run (join.go) creates the participant and its peer connections, outside the loop. If this node has just
//     opened the room, it waits for the other nodes to report their participants (capacity.go).
//  2. Room.admit either rejects the participant, or adds it to the room and sends the JoinResponse.
//  3. Room.announce reports the participant to the other nodes. Room.apply handles the roster change: it notifies
//     clients and updates subscriptions and data tracks.
//  4. Participant.negotiate sends the first offer, and the client answers (requests.go). Peer connection events are
//     handled in connection.go.
//
// # Resuming
//
// A client that has lost its socket or its media transport resumes its session by sid. If the session was on another node,
// this node takes it over and keeps the same sids, so that other participants do not notice. See Sessions.
//
// The node that serves a session keeps a record of the participant's state, including what the server API has changed,
// and copies it to the room's other nodes. If the room has no other node, it chooses a standby: a node in the room's
// allowed regions that receives the records and reliable messages, but no media. The server API acknowledges a change
// only after those nodes have confirmed their copy, or after 1.5 s (changes.go).
//
// A resuming SDK does not describe all of its state, so the client's token carries the rest: the muted tracks
// (mutes.go), up to 64 data track subscriptions, beyond which it is subscribed to all, and for livekit-client without
// adaptive stream the requested quality of up to 25 videos.
//
// A resume, or a full reconnect with a refreshed token, restores the session's record. If no node supplies it within
// 500 ms, the session continues from the token, and package changelog merges the changes that arrive later. Each new
// owner takes a higher fencing number, so clock skew cannot reorder owners. A session that leaves the roster is kept
// for up to 5 minutes as a tombstone, which overrides its earlier owners, and redirects a client that missed a move to
// another room.
//
// A standby that fails or drains is replaced, and placement does not count it. Unless the room is restricted to
// regions, a server API change also goes to the memory of every node, in case the owner and the standby fail together.
//
// If the new media node fails during a resume, the entry node repeats the resume on a third node. This works with
// livekit-client in Chrome. In other browsers, or if the entry node is the one that fails, the SDK retries within 3 s,
// or after up to 18 s if a handshake was unfinished.
package room
