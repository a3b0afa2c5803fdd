package overload

import (
	"context"
	"runtime"
	"slices"
	"sync"
)

// A video encoder needs up to one core, but most need less and all run at low priority. The default limit is therefore
// only a backstop for a burst of requests that arrives before the Gate has measured their load.
const (
	encodersPerCore = 2
	minEncoders     = 8
)

// NewEncoders returns the Slots of a node's video encoders. A limit of 0 derives the limit from the number of cores.
func NewEncoders(limit uint32) *Slots {
	if limit == 0 {
		return &Slots{limit: max(minEncoders, encodersPerCore*runtime.GOMAXPROCS(0))}
	}
	return &Slots{limit: int(limit)}
}

// Slots limits how many units of one kind run concurrently. A nil *Slots has no limit. The release functions that its
// methods return can be called more than once.
type Slots struct {
	limit int

	mu      sync.Mutex // guards the fields below
	used    int
	waiting []chan struct{} // oldest first; not empty only while all slots are in use
}

// Try takes a slot for new work, or returns false if none is free.
func (s *Slots) Try() (release func(), ok bool) {
	if s == nil {
		return func() {}, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used >= s.limit {
		return nil, false
	}
	s.used++
	return sync.OnceFunc(s.release), true
}

// Force takes a slot even if none is free. It is for work that can neither be refused nor wait, as in a failover.
func (s *Slots) Force() (release func()) {
	if s == nil {
		return func() {}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used++
	return sync.OnceFunc(s.release)
}

// Wait takes a slot as soon as one is free, ahead of any later call to Try.
func (s *Slots) Wait(ctx context.Context) (release func(), err error) {
	if s == nil {
		return func() {}, nil
	}
	granted := make(chan struct{})
	s.mu.Lock()
	s.waiting = append(s.waiting, granted)
	s.grant()
	s.mu.Unlock()
	select {
	case <-granted:
		return sync.OnceFunc(s.release), nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.waiting, granted); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	} else {
		s.used--
		s.grant()
	}
	return nil, ctx.Err()
}

func (s *Slots) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used--
	s.grant()
}

// grant passes the free slots to the waiting callers. The caller must hold mu.
func (s *Slots) grant() {
	for ; s.used < s.limit && len(s.waiting) > 0; s.used++ {
		close(s.waiting[0])
		s.waiting = s.waiting[1:]
	}
}

// InUse returns the number of slots that are taken. It can exceed Limit after Force.
func (s *Slots) InUse() int {
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// Limit returns the number of slots, or 0 if there is no limit.
func (s *Slots) Limit() int {
	if s == nil {
		return 0
	}
	return s.limit
}
