// Command census counts what running media servers do in each second: their datagrams by kind and direction, system
// calls, wake-ups and kernel timers. It observes them from outside, so it works for any server.
//
//	go run ./bench/census -media 7882 -link 7883 PID...
//
// It prints the sum over all processes. Each needs a network namespace of its own, or else its ports must be unique. It
// requires root, perf, and Linux 6.2 or later, which tells a packet capture how a batched send is segmented.
//
// Payloads are encrypted, so a datagram's kind comes from its header. An RTCP datagram counts as its first packet. The
// capture slows the servers down, so measure CPU time in another run. bench/count.sh counts the published scenarios.
package main
