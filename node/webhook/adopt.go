package webhook

import "time"

// Adopt adds an event that was stored outside the outbox, and delays it like one that was loaded from disk. It ignores
// an event that has just finished, or whose target is not configured on this node.
func (s *Service) Adopt(e *Event) {
	if err := checkSize(e); err != nil {
		s.drop(tooLarge, err)
		return
	}
	s.update(func(now time.Time) { s.outbox.adopt(e, now) })
}
