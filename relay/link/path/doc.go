// Package path estimates the properties of the network path between two nodes from the peer's arrival reports: loss,
// delay, capacity and maximum datagram size. When the capacity is insufficient, it decides which layers to send. The
// package does no I/O and takes the current time as an argument.
package path
