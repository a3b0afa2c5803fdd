// Package scale tests the control plane of a large cluster in virtual time, on the network of bench/sim.
//
//   - TestWorkingDay runs complete nodes with clients that only signal. It measures the cost of opening and closing
//     rooms, and of a node's death.
//   - TestMondayMorning runs them in the 18 regions of France at the week's peak, and loses the leader's region. It also
//     counts what a node uses, which shows what grows with the cluster.
//   - The other tests run the real gossip, Raft, QUIC links, gRPC, store, webhook outbox and egress service with stub
//     rooms. They check webhooks and recordings while nodes restart, and the traffic per store write.
//
// The default sizes are small enough for every test run. make bench-scale and make bench-national run the first two
// at full size.
// This runs webhook delivery through restarts and an outage:
//
//	FULL_TESTS=1 go test -v -timeout 1h ./bench/scale \
//		-nodes 30 -recordings 300 -rooms 3000 -rate 800 -bytes 1000 -outage 10m
package scale
