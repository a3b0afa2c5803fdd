// Package cluster is the layer between a node's features and the other nodes. Features use a Cluster for everything that
// involves another node:
//
//   - liveness.go: Cluster.Alive is the only definition of a live node. witness.go asks the peers about a node.
//   - successor.go: Cluster.Successor is the only rule for choosing the node that takes over work.
//   - call.go: Method.Call is a typed request to another node.
//   - channel.go: Cluster.OpenChannel sends state to peers, with back pressure.
//
// A Cluster runs on a Transport. Mesh is the production implementation: it owns gossip, Raft, the links and the gRPC port.
// Package clustertest provides a fake for tests. State that must survive a node failure belongs in package store.
package cluster
