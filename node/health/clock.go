package health

import (
	"slices"
	"time"
)

const (
	// minCorrection is the offset below which a clock is left alone. It exceeds the error of the measurement, which is
	// at most half a round trip.
	minCorrection = time.Second
	// maxCorrection limits how far peers can move this node's idea of the time. It is twice what certificates tolerate.
	maxCorrection = 10 * time.Minute
	// offsetWarning is the offset from which the status shows a problem.
	offsetWarning = 2 * time.Second
)

// clockOffset returns how far this node's clock is ahead of the median of the cluster's. peers holds how far each
// peer's clock is ahead of this node's. Of two middle values the later one counts, so that all nodes choose the same.
func clockOffset(peers []time.Duration) time.Duration {
	all := append(slices.Clone(peers), 0)
	slices.Sort(all)
	return -all[len(all)/2]
}

// correction returns what to add to a clock with the given offset.
func correction(offset time.Duration) time.Duration {
	if offset.Abs() < minCorrection || offset.Abs() > maxCorrection {
		return 0
	}
	return -offset
}

// compareClocks keeps the last result while this node has no link.
func (s *Service) compareClocks() {
	var peers []time.Duration
	for _, session := range s.mesh.Sessions() {
		if offset, known := session.ClockOffset(); known {
			peers = append(peers, offset)
			s.deps.Cluster.SetClockAhead(session.Peer(), offset)
		}
	}
	if len(peers) == 0 {
		return
	}
	offset := clockOffset(peers)
	s.offset.Store(int64(offset))
	s.deps.Cluster.CorrectClock(correction(offset))
}
