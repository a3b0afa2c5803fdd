package bwe

// Remb applies a client's own bandwidth estimate (draft-alvestrand-rmcat-remb). rate is the current send rate. Both are
// in bytes per second. Remb has no effect unless Blind has been called.
func (s *Sender) Remb(now int64, estimate, rate float64) {
	if s.blind != nil && !s.estimate.ready {
		s.blind.remb(now, estimate, rate)
	}
}
