// Package node runs one server of a cluster. It only wires the parts together; each part is a subpackage.
//
// New opens every port, so that a port in use is an error of New. Run serves clients until its context ends. Close returns
// when all goroutines of the node have ended.
//
// # Parts
//
//   - build.go: builder.build lists the parts in dependency order. A feature, such as egress or SIP, is one line there.
//     Package feature defines what it may use.
//   - parts.go: parts.start starts them in that order, once the mesh is up.
//   - admin/drain.go: Drain.Start drains those that have work to move.
//   - parts.go: parts.close has them leave and then closes them, both in reverse order.
//
// # How a client joins
//
//  1. signal/handler.go: Handler.ServeHTTP receives the request for /rtc, with the token.
//  2. auth/verify.go: Verifier.Verify checks the token and returns its claims.
//  3. signal/join.go: NewJoin checks the request against the claims.
//  4. join/join.go: Service.Join determines the client's region and asks placement for a node.
//  5. placement/join.go: Service.Join names the node that serves the participant. If a node in the region already serves
//     the room, it answers from the local copy of Raft's state. Otherwise it asks the Raft leader, which commits the room
//     and its new node.
//  6. rooms/service.go: Service.Open opens the room if that node is this one, and Room.NewSession creates the session.
//  7. join/proxy.go: Service.dialProxy opens the session if it is another node, which performs step 6. This node then only
//     forwards the signalling messages.
//  8. signal/handler.go: Handler.serve upgrades the request to a WebSocket and passes it to Session.Run.
//  9. room/join.go: Session.Run creates the participant with its peer connections, adds it to the room and sends the
//     JoinResponse. The other participants receive a ParticipantUpdate.
//  10. room/join.go: Participant.negotiate starts the first SDP exchange. ICE and DTLS then connect the client to this
//     node's media port.
//
// Package telemetry/traces measures these steps, including those on other nodes.
//
// WHIP and WHEP clients send an HTTP request instead. Package whip checks it, continues with step 4, and runs the session
// on their behalf.
//
// relay/doc.go continues with the packet path.
//
// # How nodes agree on a room
//
//   - cluster/meshmembers.go: Mesh.membersChanged learns the names, addresses and load of the other nodes from gossip, and
//     opens a link to each.
//   - rooms/registry.go: registry.placed receives each new Raft state. Raft holds one record per room, with its sid, its
//     epoch and the nodes that serve it, which the leader chooses.
//   - rooms/links.go: Service.Message receives the other nodes' reports of who is in a room and what they publish. Each
//     node reports only its own participants. It sends a versioned snapshot, then deltas, and periodically a digest that
//     reveals a lost delta. Every node merges the reports into the same roster.
//
// Rooms publish their events once per cluster, through feature.Events, to which webhooks and the audit log subscribe.
//
// A running meeting needs only the links. It continues while there is no Raft leader or while gossip fails. A new room is
// then provisional, with epoch 0: the node that a participant connects to opens it without Raft. Nodes with different
// instances of a room merge them when their links meet, and later with the one that Raft records. See package
// node/room/exchange.
package node
