package webhook

import (
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"
)

// reportInterval is the minimum time between log messages about delivery problems.
const reportInterval = time.Minute

// Reasons for which an event is dropped.
const (
	full         = "full"      // too many pending events
	tooLarge     = "too_large" // the event exceeds maxEventSize
	refusedEvent = "refused"   // the target rejected the event
	expired      = "expired"   // the target did not accept the event within an hour
	poison       = "panic"     // handling the event caused a panic
)

var (
	errFull    = errors.New("too many pending events")
	errExpired = errors.New("the target did not accept an event within an hour")
)

// drop counts an event that will not be delivered.
func (s *Service) drop(reason string, err error) {
	s.counters.drop(reason, err)
	s.wakeUp() // so that the drop is logged
}

// Stats counts deliveries. An event for two targets counts twice.
type Stats struct {
	// Waiting is the number of pending deliveries for which this node is the sender.
	Waiting int
	// Oldest is the age of the oldest of them, or 0.
	Oldest             time.Duration
	Delivered, Retried uint64
	Dropped            map[string]uint64 // by reason
}

// Stats returns the counters.
func (s *Service) Stats() Stats {
	out := s.counters.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	out.Waiting, out.Oldest = s.outbox.waiting, s.outbox.oldest(time.Now())
	return out
}

func (s *Service) waiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outbox.waiting
}

// counters holds the delivery statistics and the problems that have not been logged yet. The zero value is ready to
// use.
type counters struct {
	mu       sync.Mutex // guards the fields below
	stats    Stats
	problems int // since the last report
	dropped  int
	last     string // the last problem
	reported time.Time
}

func (t *counters) deliver() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stats.Delivered++
}

func (t *counters) retry(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stats.Retried++
	t.note(err)
}

func (t *counters) drop(reason string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stats.Dropped == nil {
		t.stats.Dropped = make(map[string]uint64)
	}
	t.stats.Dropped[reason]++
	t.dropped++
	t.note(err)
}

func (t *counters) note(err error) {
	t.problems++
	t.last = err.Error()
}

func (t *counters) read() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := t.stats
	out.Dropped = map[string]uint64{full: 0, tooLarge: 0, refusedEvent: 0, expired: 0, poison: 0} // counters must start at zero for rates to work
	maps.Copy(out.Dropped, t.stats.Dropped)
	return out
}

// report logs the problems since the previous report. If it is too early for another report, it returns the time at
// which to call it again.
func (t *counters) report(log *slog.Logger, now time.Time, waiting int) (nextAt time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.problems == 0 {
		return time.Time{}
	}
	if next := t.reported.Add(reportInterval); next.After(now) {
		return next
	}
	log.Warn("webhook delivery is failing", "dropped", t.dropped, "waiting", waiting, "last", t.last)
	t.reported, t.problems, t.dropped, t.last = now, 0, 0, ""
	return time.Time{}
}
