// Package meshpb defines the messages between nodes other than those of links and rooms. The gRPC services are in
// package meshrpc.
//
//   - mesh.proto: placement requests, calls between nodes, proxied signalling, and the commands and state of Raft.
//   - entries.proto: the entries of package node/store.
//   - facts.proto: the metadata and load that nodes gossip.
//   - The other files each belong to one feature.
//
// A receiver ignores unknown fields and Frames. An unknown Command changes nothing and has the result INVALID, so the
// leader may use a new command only once all nodes know it. An unknown NodeState is treated as draining.
package meshpb
