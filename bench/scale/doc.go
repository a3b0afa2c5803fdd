// Package scale tests the control plane of a large cluster in virtual time, on the network of bench/sim.
//
//   - TestWorkingDay runs complete nodes with clients that only signal. It measures the cost of opening and closing
//     rooms, and of a node's death.
//   - The other tests run the real gossip, Raft, QUIC links, gRPC, store, webhook outbox and egress service with stub
//     rooms. They check webhooks and recordings while nodes restart, and the traffic per store write.
//
// The default sizes are small enough for every test run. bench/README.md has the commands for the large ones.
package scale
