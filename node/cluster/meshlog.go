package cluster

import (
	"context"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// recordStateTimeout limits how long RecordState waits. A drain must proceed even without a quorum, and gossip also
// propagates the node's state.
const recordStateTimeout = 2 * time.Second

// State implements Log.
func (m *Mesh) State() *state.State { return m.raft.State() }

// Watch implements Log.
func (m *Mesh) Watch(fn func(*state.State)) (stop func()) { return m.raft.Watch(fn) }

// Submit implements Log.
func (m *Mesh) Submit(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	return m.placement.Submit(ctx, cmd)
}

// IsLeader implements Log.
func (m *Mesh) IsLeader() bool { return m.raft.IsLeader() }

// Quorum implements Log.
func (m *Mesh) Quorum() bool { return m.raft.Quorum() }

// RecordState commits this node's state, serving or draining, to Raft. Placement relies on that record, which persists
// longer than the state in gossip.
func (m *Mesh) RecordState(ctx context.Context, s view.State) error {
	ctx, cancel := context.WithTimeout(ctx, recordStateTimeout)
	defer cancel()
	return m.placement.SetState(ctx, s)
}

// LeaderIndex returns the log index that the leader has applied, or false if this node cannot reach a leader.
func (m *Mesh) LeaderIndex(ctx context.Context) (uint64, bool) {
	leader := m.raft.Leader()
	if leader == m.self.Name {
		return m.raft.Applied(), true
	}
	ctx, cancel := context.WithTimeout(ctx, ReachTimeout)
	defer cancel()
	res, err := m.placementStatus(ctx, leader)
	return res.GetApplied(), err == nil
}

// CatchUp waits briefly until this node has applied the leader's log, and reports whether it has.
func (m *Mesh) CatchUp(ctx context.Context) bool {
	index, ok := m.LeaderIndex(ctx)
	m.placement.CatchUp(ctx, index)
	return ok && m.raft.Applied() >= index
}

// applied passes a command to the rooms. It skips the commands that a restarted node replays before Start, when no
// rooms can exist yet.
func (m *Mesh) applied(cmd *meshpb.Command) {
	if m.isStarted() {
		m.Rooms.Applied(cmd)
	}
}
