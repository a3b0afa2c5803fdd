// Package robustness runs meetings on complete nodes in virtual time while faults overlap, and checks that the server
// keeps its guarantees. bench/README.md describes how to run it.
//
//  1. schedulegenerate.go: Generate turns a seed into user actions, API calls and faults.
//  2. run.go: Run executes them on the network of package sim, with the clients of package browser.
//  3. observe.go: run.settle waits for the cluster to converge, and records what every client and node shows.
//  4. history/check.go: Check compares the history with the guarantees.
//  5. schedule.go: Shrink reduces a failing schedule.
//
// A seed fixes the schedule and the network, but not goroutine scheduling, map order or Raft's election timeouts. A
// failure can therefore take several runs to reproduce.
package robustness
