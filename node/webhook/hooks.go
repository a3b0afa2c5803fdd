package webhook

import "time"

// The methods in this file let another store mirror the outbox.

// Observe registers two callbacks. produced is called for each event that this node produces, before it enters the
// outbox. finished is called for each event that was produced or held on this node, once it needs no more delivery
// attempts. Both are called without a lock held and must not block. Call Observe before Start.
func (s *Service) Observe(produced, finished func(*Event)) {
	s.onProduced, s.onFinished = produced, finished
}

// Adopt adds an event that was produced elsewhere or earlier, and delays its next attempt by at least hold. It ignores
// an event that has just finished, or whose target is not configured on this node.
func (s *Service) Adopt(e *Event, hold time.Duration) {
	if err := checkSize(e); err != nil {
		s.drop(tooLarge, err)
		return
	}
	s.update(func(now time.Time) { s.outbox.adopt(e, hold, now) })
}

// Finish marks the event with the given key as done, on this node and on all of the event's holders.
func (s *Service) Finish(key string) {
	s.update(func(now time.Time) { s.outbox.finish(key, "", now) })
}
