// Package feature defines the contract between a node and its features, such as egress or SIP. A feature is a package
// with a New(Deps) function that registers the feature's handlers. One line in node/build.go adds it to the node.
//
// A feature calls other nodes with a cluster.Method, and keeps replicated state in package store. What a meeting
// produces must stay in its regions and out of snapshots, so it goes to package blob.
//
// A job with a record of its own has one owner at a time, through package work. Work without such a record uses:
//   - A store.Lease, which keeps a task on one node until that node fails or hands it over.
//   - Cluster.Inherits, which finishes in one step what a failed node has left.
//   - Cluster.Designated, which picks one node for a cluster.Chore: recurring, idempotent work without state.
//
// These differ:
//   - Agents and WHIP keep their own gRPC services, which released nodes call.
//   - Agent workers and webhook events change too often for Raft, and use a cluster.Channel.
//   - Rooms exchange their participants over the links.
//   - The key of a secret vote must be in no snapshot, nor must the chat history, which each node saves itself.
//
// Only node/store/legacy reads store format 1.
package feature
