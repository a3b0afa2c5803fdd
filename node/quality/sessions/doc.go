// Package sessions keeps the session history: how good each participant's connection was, and why.
//
//   - recorder.go collects a session in memory on its media node, and summary.go logs and exports it when it ends.
//   - refusal.go records refused joins in a region that the room allows.
//   - disk.go is the only goroutine that uses the disk, through package archive. Rooms never wait for it.
//   - query.go asks all nodes and merges their parts of each session. answer.go is the other side of those calls.
//   - erase.go replicates erasures, so that they reach nodes that are down.
package sessions
