package cluster

import (
	"slices"

	"maille/placement/consensus"
)

// IsVoter reports whether this node is a Raft voter.
func (m *Mesh) IsVoter() bool {
	return slices.ContainsFunc(m.raft.Servers(), func(s consensus.Server) bool {
		return s.Name == m.raft.Name() && s.Incarnation == m.raft.Incarnation() && s.Voter
	})
}
