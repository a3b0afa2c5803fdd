// Package room is one meeting on one node: its participants here, what they publish, and who
// receives it.
//
// Every node that serves a room has one Room. Its state belongs to one goroutine, the loop
// (room.go). Sockets, peer connections and links send functions to the loop. Media does not pass
// it: packets flow from a publisher's relay track to the sinks of the track, clients and links.
//
// This package has the loop and the order of events. The packages below do the rest, and each owns
// its state: roster (the participants on all nodes), view (what clients are told), session (when a
// client's session ends), exchange (the protocol between nodes), media (tracks), data (packets,
// blobs and data tracks) and quirks (what some clients need).
//
// # Joining
//
//  1. Session.Run (join.go) makes the participant and its peer connections, outside the loop. If this
//     node has just opened the room, it waits until the others have told whom they have (places.go).
//  2. Room.admit adds it to the room, or refuses it, and sends the JoinResponse.
//  3. Room.announce reports it to the other nodes. Room.apply handles the change of the roster:
//     updates for clients, subscriptions, data tracks.
//  4. Participant.negotiate sends the first offer, and the client answers (requests.go). The events
//     of its connections arrive in connection.go.
//
// # Resuming
//
// A client that lost its socket or its media resumes its session by sid. Room.resume gives the
// participant the new socket, and Participant.resendState sends everything again. If another node had
// the session, this one takes it over with the same sids, so that nobody else notices (resume.go).
package room
