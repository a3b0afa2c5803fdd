// Package node runs one server of a cluster. It only wires the parts together; each part is a subpackage.
//
// New opens every port, so it fails if one is already in use. Run serves clients until its context is done. Close returns
// once all of the node's goroutines have exited.
//
// # Parts
//
//   - build.go: builder.build lists the parts in dependency order. A feature, such as egress or SIP, is one line there.
//     Package feature defines what a feature may use.
//   - parts.go: parts.start starts them in that order, once the mesh is up.
//   - admin/drain.go: Drain.Start drains the parts that have work to move to other nodes.
//   - parts.go: parts.close calls Leave on the parts and then Close, each time in reverse order.
//
// Three directories only group packages. Those in limits decide or count what a node refuses. Those in steering correct
// the choice of a client's node with what the nodes observe. Those in util are helpers that several parts share.
//
// # How a client joins
//
//  1. signal/handler.go: Handler.ServeHTTP receives the request for /rtc, with the token.
//  2. auth/verify.go: Verifier.Verify checks the token and returns its claims.
//  3. signal/join.go: NewJoin checks the request against the claims.
//  4. join/join.go: Service.Join runs the stages that join/doc.go lists, and asks placement for a node.
//  5. ../placement/join.go: Service.Join selects the node that serves the participant. If a node in the region already
//     serves the room, it answers from the local copy of Raft's state. Otherwise it asks the Raft leader, which commits
//     the room and its new node.
//  6. rooms/service.go: Service.Open opens the room if this node was selected, and Room.NewSession creates the session.
//  7. join/proxy.go: Service.dialProxy opens the session remotely if another node was selected. There,
//     proxyServer.Proxy performs step 6, and this node only forwards the signalling messages.
//  8. signal/handler.go: Handler.serve upgrades the request to a WebSocket and passes it to Session.Run.
//  9. room/join.go: Session.Run creates the participant with its peer connections, adds it to the room and sends the
//     JoinResponse. The other participants receive a ParticipantUpdate after its first request, or once it is
//     connected.
//  10. room/join.go: Participant.negotiate starts the first SDP exchange. ICE and DTLS then connect the client to this
//     node's media port.
//
// Package telemetry/traces measures these steps, including those on other nodes.
//
// WHIP and WHEP clients send an HTTP request instead. Package whip checks it, continues with step 4, and runs the session
// on their behalf.
//
// For the packet path, see relay/doc.go.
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
// Each room event is published on only one node, through feature.Events. Webhooks and the audit log subscribe to it.
//
// A running meeting needs only the links. It continues while there is no Raft leader or while gossip fails. A new room is
// then provisional, with epoch 0: the node that a participant connects to opens it without Raft. Nodes that hold different
// instances of a room merge them once a link connects the nodes, and later merge the result with the instance recorded in
// Raft. See package node/room/exchange.
package node
