package bwe

// checkpointInterval, in nanoseconds, is longer than a node takes to detect that it is overloaded.
const checkpointInterval = 1e9

// Checkpoint protects a Sender's estimate from the overload of its own node. An overloaded node sends in bursts, or into
// a full network queue of its own, which looks like congestion on the path to every client. It also sends little, so each
// decrease ends far below the path's capacity. The estimate still reacts, because the congestion may be real, but it is
// rolled back when the overload ends. The zero value is ready to use.
type Checkpoint struct {
	older, newer savedEstimate
	overloaded   bool
}

type savedEstimate struct {
	at                      int64 // 0 if nothing was saved
	cap, capacity, blindCap float64
	overused                bool
}

// Tick must be called along with Sender.Tick.
func (c *Checkpoint) Tick(s *Sender, now int64, overloaded bool) {
	e := &s.estimate
	switch {
	case overloaded:
	case c.overloaded:
		c.newer = c.older
		if c.older.at != 0 && e.queue < congestedQueue {
			c.older.restore(s)
		}
	case now-c.newer.at >= checkpointInterval:
		c.older, c.newer = c.newer, savedEstimate{at: now, cap: e.cap, capacity: e.capacity, overused: e.client.overused}
		if s.blind != nil {
			c.newer.blindCap = s.blind.cap
		}
	}
	c.overloaded = overloaded
}

func (v savedEstimate) restore(s *Sender) {
	if e := &s.estimate; e.cap < v.cap {
		e.cap, e.capacity, e.client.overused = v.cap, v.capacity, v.overused
		s.probe.next, s.probe.wait, s.probe.passed, s.probe.failed = 0, 0, 0, failedRate{}
	}
	if b := s.blind; b != nil && b.cap != 0 && (v.blindCap == 0 || v.blindCap > b.cap) {
		b.cap = v.blindCap
	}
}
