package admission

import (
	"context"
	"slices"
	"sync"
	"time"

	"maille/node/meet/webapi"
)

const (
	// presenceInterval is how often the polls of waiting guests make a node list a room.
	presenceInterval = 5 * time.Second
	// presenceTimeout is well below the timeout of such a poll.
	presenceTimeout = time.Second
)

// presence caches which meetings have no host. The zero value is ready to use.
type presence struct {
	mu       sync.Mutex // guards the fields below
	since    time.Time
	meetings map[string]*presenceQuery
}

// presenceQuery is awaited on a channel, because waiting for a sync.Once stops the clock of a test in virtual time.
type presenceQuery struct {
	done     chan struct{}
	hostless bool
}

// hostless reports whether a meeting is known to have nobody who could admit a guest.
func (s *Service) hostless(id string) bool {
	p := &s.presence
	p.mu.Lock()
	if time.Since(p.since) >= presenceInterval {
		p.since, p.meetings = time.Now(), make(map[string]*presenceQuery)
	}
	if q := p.meetings[id]; q != nil {
		p.mu.Unlock()
		<-q.done
		return q.hostless
	}
	q := &presenceQuery{done: make(chan struct{})}
	defer close(q.done)
	p.meetings[id] = q
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(s.ctx, presenceTimeout)
	defer cancel()
	seated, err := s.opts.Rooms.Seated(ctx, s.api.RoomsOf(id)...)
	q.hostless = err == nil && !slices.ContainsFunc(seated, webapi.Occupant.Moderates)
	return q.hostless
}
