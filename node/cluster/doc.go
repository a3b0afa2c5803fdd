// Package cluster is the layer between a node's features and the other nodes:
//
//   - liveness.go: Cluster.Health is the only verdict on another node. health.go defines it, and witness.go asks the
//     peers for their evidence. Whether this node itself is cut off is a different question, for package health.
//   - successor.go: Cluster.Succession orders the nodes that take over work, and a Takeover says how long each waits.
//     store.Lease builds on both. Copies, such as a room's standby, are spread by package rendezvous instead.
//   - chore.go: Cluster.Designated picks one node for recurring work that keeps no state.
//   - call.go: Method.Call is a typed request to another node.
//   - channel.go: Cluster.OpenChannel sends state to peers, with back pressure.
//
// A node treats a peer as unresponsive when link probes go unanswered for 275 ms, and a call over TCP for another 100
// ms plus four round trips. On long links, and after packet loss or CPU starvation, it waits longer, up to the link's
// timeout. The verdict is revoked if the peer responds before a client resumes. Probes are sent every 50 to 200 ms, and
// every second on the idle links of a large cluster (meshidle.go). The built-in page reads the verdicts at
// /unresponsive.json.
//
// A client therefore notices that its node has silently failed:
//
//   - After about 0.5 s if its signalling enters through another node, which then closes the WebSocket.
//   - After about 0.5 s if it is the built-in page and can reach other nodes, which it asks as soon as a pong is late.
//   - After 4 s, at its ping timeout, if it is an SDK whose signalling ends on the failed node, unless a load balancer
//     closes the connection sooner.
//
// A Cluster runs on a Transport. Mesh is the production implementation: it owns gossip, Raft, the links and the gRPC port.
// Package clustertest provides a fake for tests. State that must survive a node failure belongs in package store.
package cluster
