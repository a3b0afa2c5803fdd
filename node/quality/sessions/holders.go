package sessions

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/store"
)

// holderKind lists the nodes that hold history, with the latest time that it can cover. The cluster forgets a stopped node
// within minutes and a failed one after a day, but queries must name it until its history has expired.
var holderKind = store.Kind{Name: "nodes with session history", Prefix: "history/", MaxEntries: 10_000, MaxBytes: 2 << 20}

// holderInterval is how often a running node renews its entry, at the cost of one Raft command.
const holderInterval = 6 * time.Hour

// announce notes that this node holds history, and may add to it for the given time.
func (s *Service) announce(ahead time.Duration) {
	if s.holdsHistory.Load() {
		// If the table is full, the node is named only for as long as it is a member.
		_ = s.holders.PutFor(s.deps.Cluster.Self(), timestamppb.New(time.Now().Add(ahead)), ahead+s.disk.config.Retention)
	}
}

// expectedNodes returns the nodes that may hold history from the given time on, possibly with duplicates.
func (s *Service) expectedNodes(sinceMS int64) (names []string) {
	for n := range s.deps.Raft.State().Nodes() {
		names = append(names, n.Name)
	}
	for _, row := range s.holders.List("") {
		if row.Value.AsTime().UnixMilli() >= sinceMS {
			names = append(names, row.ID)
		}
	}
	return names
}
