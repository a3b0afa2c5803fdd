// Package feature defines the contract between a node and its features, such as egress or SIP. A feature is a package
// with a New(Deps) function that registers the feature's handlers. One line in node/build.go adds it to the node.
//
// A feature normally calls other nodes with a cluster.Method, and keeps replicated state in package store. It takes
// over work in one of three ways:
//   - A store.Lease keeps a job on one node until that node fails or hands it over.
//   - Cluster.Inherits finishes, in one step, what a failed node has left.
//   - Cluster.Designated picks one node for a cluster.Chore: recurring, idempotent work without state of its own.
//
// These differ:
//   - Agents and WHIP keep their own gRPC services, which released nodes call.
//   - Agent workers and webhook events change too often for Raft, and use a cluster.Channel.
//   - Transcripts and files must stay in their regions, and copy themselves.
//   - Rooms exchange their participants over the links.
//   - The key of a secret vote must be in no snapshot, nor must the files of a meeting's chat, which copy themselves.
//   - Recordings and transcripts have their own takeover, for the reasons in their package comments.
//
// Only node/store/legacy speaks store format 1.
package feature
