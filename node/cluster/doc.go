// Package cluster is the layer between a node's features and the other nodes. Features use a Cluster for everything that
// involves another node:
//
//   - liveness.go: Cluster.Alive is the only definition of a live node.
//   - successor.go: Cluster.Successor is the only rule for who takes over work.
//   - call.go: Method.Call is a typed request to another node.
//   - channel.go: Cluster.OpenChannel sends state to peers, with back pressure.
//
// A Cluster runs on a Transport. Mesh is the real one: it owns gossip, Raft, the links and the gRPC port. Package
// clustertest has the fake for tests. State that must survive a node belongs in package store.
package cluster
