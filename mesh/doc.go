// Package mesh connects the nodes of a cluster. A node opens all its sockets through Net, so the same code runs on the
// real network and on the simulated network used in tests.
//
// Four packages build on it: view defines the cluster snapshot that other packages read, gossip detects which nodes are
// alive, identity issues and verifies node certificates, and rpc carries gRPC and Raft traffic between authenticated
// nodes.
package mesh
