package health

import (
	"slices"
	"time"
)

const (
	// moveLimit is the number of clients that are asked to move per check. Their joins take a quarter of a core.
	moveLimit = 50
	// A client comes back if its entry node has not noticed the split yet, or if the other side is full. It is asked
	// again once per earlyRetry for the first lateRetry of a split, and then once per lateRetry.
	earlyRetry, lateRetry = 3 * time.Second, 30 * time.Second
)

// gather moves the participants who are on the wrong side of a split meeting.
func (s *Service) gather() {
	if s.reports.Load() == nil {
		return
	}
	interval, age := earlyRetry, time.Since(s.splitAt)
	if age > lateRetry {
		interval = lateRetry
	}
	round, asked := s.splitAt.Add(age.Truncate(interval)).UnixNano(), 0
	for _, r := range s.rooms() {
		record := r.Record()
		if asked == moveLimit || record == nil || r.Standby() || !slices.Contains(s.Apart(record), s.deps.Config.Name) {
			continue
		}
		if n := r.Sessions.MoveSome(moveLimit-asked, round); n > 0 {
			s.deps.Log.Info("moving participants to the nodes of the others", "room", record.Name, "participants", n)
			asked += n
		}
	}
}
