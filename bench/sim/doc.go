// Package sim is a simulated network for tests that run in testing/synctest bubbles. Its hosts have UDP and TCP
// sockets. The paths between them have configurable delay, jitter, loss, bit rate and MTU. It can also simulate WAN
// failures: paths can be cut, and hosts can be isolated, crash or lose power.
//
// Host implements mesh.Net, and Host.Pion adapts it for pion/webrtc, so entire nodes and their clients can run on the
// network in virtual time. A single goroutine delivers all packets until Network.Close is called. Random decisions
// depend on the seed and the pair of hosts, so two runs differ only if the Go scheduler reorders packets that are sent
// at the same instant.
package sim
