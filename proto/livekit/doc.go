// Package livekit defines the messages of the LiveKit client protocol and server API, with the field numbers and names
// that released clients use. The .proto files were written for this project and are wire-compatible with LiveKit's.
//
// Each binary WebSocket frame carries one SignalRequest (from a client) or one SignalResponse (from a node). Both sides
// ignore unknown messages. The sections below describe client behaviour, mainly that of livekit-client 2, which nodes
// must accommodate.
//
// # Join
//
//   - The first response is a JoinResponse. Until it arrives, the client has no peer connection and discards any offer.
//     To reject the join, the node sends a LeaveRequest instead.
//   - With two peer connections (subscriber_primary is true), the node makes the offers for the tracks it sends, and
//     the client makes the offers for the tracks it publishes.
//   - With a single peer connection, the client makes all offers. The first may be included in the JoinRequest. A node
//     that needs more m-lines requests a new offer with a MediaSectionsRequirement.
//
// # Resume
//
//   - The first response is a ReconnectResponse. It must include server_info, because the client overwrites its stored
//     value even if the field is empty.
//   - The node then sends the participants that left in the meantime, all current participants, and a RoomUpdate.
//   - The client sends a SyncState with its tracks, subscriptions and last received data packets. An ICE restart
//     follows. The node makes the offer if there are two peer connections, and the client makes it if there is one.
//   - The order varies. Flutter's offer may precede its SyncState, and Swift sends neither until its subscriber
//     transport is connected.
//   - If the first response is a LeaveRequest, the client rejoins. It receives a new participant sid and republishes
//     its tracks.
//
// # Ending a session
//
//   - LeaveRequest.action determines what the client does: DISCONNECT ends the session permanently, RESUME keeps the
//     peer connections, and RECONNECT makes the client rejoin.
//   - Without a LeaveRequest, any WebSocket close code other than 1000 makes the client resume. The client ignores code
//     1000 during a session, so nodes never send it.
//   - The client never retries after HTTP status 401 or 403, so temporary errors must use another status.
//
// # Participants and tracks
//
//   - A client discards a ParticipantInfo whose version is lower than the one it holds for the same sid, so the version
//     must keep increasing when a participant moves to another node.
//   - Applications list all attributes, so nodes add none of their own unless room.node_attribute enables
//     "maille.node". Field 1000 holds the name of a participant's node (see NodeOf), and ServerInfo.node_id identifies
//     the client's own node.
//   - ParticipantInfo.tracks is always the complete list. A missing track has been unpublished.
//   - The msid of a track that the node sends starts with the publisher's sid. The client discards tracks from unknown
//     participants, so the ParticipantUpdate must arrive before the media.
//   - mid_to_track_id replaces the previous map, so every offer and answer carries the complete map.
//
// # Protocol versions
//
// ClientInfo.protocol is the client's protocol version. Nodes change their behaviour at these versions:
//
//   - 10 and higher: several tracks may share a stream ID, and browsers then play them in sync.
//   - 12 and higher: a participant is identified by its identity. Older clients need a DISCONNECTED update for the old
//     sid when an identity rejoins.
//   - 15 and higher: a RequestResponse can report success. Older clients treat every RequestResponse as an error.
//   - 18 and higher: with a single peer connection, both sides create the data channels with the stream IDs of
//     NegotiatedDataChannelID, and neither announces them.
//
// ServerInfo holds the node's protocol and server version. livekit-client 2.25 changes its behaviour at these values:
//
//   - Protocol 18: it uses negotiated data channels, as above.
//   - Protocol 19: it stops the transceiver of an unpublished track. The browser rejects that m-line, and later
//     recycles it with a new mid. Nodes announce 18 to a client with two peer connections.
//   - Version 1.8.0: it allows RPC.
//   - Version 1.13.7: it publishes VP9 and AV1 as simulcast if the application selects an L1Tx scalability mode.
//
// # Extensions of the built-in page
//
// page.proto defines them. The media node lists those on offer in ServerInfo.page_features. A node of v1.4.0 only does so
// if the page adds page_messages=1 to its URL, which the entry node copies to ClientInfo.page_messages. Other clients
// receive none of these messages, in protobuf or in JSON. names.go lists the attributes and data topics.
//
// # Sids
//
// A sid consists of a prefix and random characters. The prefix is RM_ for a room, PA_ for a participant, TR_ for a
// track and DTR_ for a data track. TR_ is followed by one letter for the kind (A or V) and one for the source (C for
// camera, M for microphone, S for screen share, s for screen share audio). Clients look for the prefix TR to find a
// track's sid in an msid.
package livekit
