package cluster

import (
	"context"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Log is the interface through which features access the replicated state. Mesh implements it with Raft and package
// placement.
type Log interface {
	// State returns the state that this node has applied. It never blocks.
	State() *state.State
	// Watch calls fn with the current state, and again after the state changes, until stop is called. All calls are
	// made from one goroutine.
	Watch(fn func(*state.State)) (stop func())
	// Submit commits a command through the leader, and waits briefly until this node has applied it. It returns within
	// 5 s. Its errors are *placement.Error.
	Submit(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error)
	// IsLeader reports whether this node is the Raft leader.
	IsLeader() bool
	// Quorum reports whether this node is in contact with a leader.
	Quorum() bool
}
