package link

import (
	"time"

	"maille/relay"
)

const (
	// Video repairs are sent twice when the loss rate is between repeatAboveLoss and repeatBelowLoss; at higher loss,
	// the second copy would take more bandwidth from new packets than it saves. Audio repairs are sent twice above
	// copyAboveLoss. The second copy is sent after repeatRepairDelay, by which time a burst of loss that hit the first
	// copy is over.
	repeatAboveLoss   = 0.003
	repeatBelowLoss   = 0.1
	repeatRepairDelay = int64(6 * time.Millisecond)
	// maxRepeatedRepairs limits the number of repairs waiting to be sent a second time.
	maxRepeatedRepairs = 512
)

// repeatsRepairs reports whether repairs are sent twice. Sending twice helps because there is rarely time to request a
// lost repair again, but on a congested path the copies would add to the congestion.
func repeatsRepairs(kind relay.Kind, loss, rateCap float64) bool {
	if kind == relay.Audio {
		return loss > copyAboveLoss
	}
	return loss > repeatAboveLoss && loss < repeatBelowLoss && rateCap == 0
}

// repeatRepair schedules a repair to be sent again.
func (s *Session) repeatRepair(e entry) {
	e.p.Retain()
	s.queue.mu.Lock()
	gone := s.queue.repeated.pushBounded(e, maxRepeatedRepairs)
	first := s.queue.repeated.Len() == 1
	s.queue.mu.Unlock()
	if gone.p != nil {
		gone.p.Release()
	}
	if first {
		s.wake()
	}
}

// sendRepeatedRepairs queues the repeated repairs that are due. It returns the time at which it should be called again.
func (s *Session) sendRepeatedRepairs(now int64) (next int64) {
	for {
		s.queue.mu.Lock()
		next = relay.Never
		if s.queue.repeated.Len() > 0 {
			next = s.queue.repeated.At(0).at + repeatRepairDelay
		}
		if next > now {
			s.queue.mu.Unlock()
			return next
		}
		e := s.queue.repeated.Pop()
		s.queue.mu.Unlock()
		e.at = now
		e.out.requeue(e)
		e.p.Release()
	}
}
