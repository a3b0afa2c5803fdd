// Package scale tests the control plane of a large cluster in virtual time. Each node has the real gossip, Raft, QUIC
// links, gRPC, store, webhook outbox and egress service, on the network of bench/sim. Only the rooms are stubs.
//
// The default size is small enough for every test run. bench/RESULTS.md has the flags and figures of the full size.
package scale
