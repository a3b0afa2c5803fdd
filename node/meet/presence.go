package meet

import (
	"context"
	"slices"
	"sync"
	"time"

	"maille/node/meet/admission"
	"maille/proto/livekit"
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
	meetings map[string]func() bool
}

// hostless reports whether a meeting is known to have nobody who could admit a guest.
func (s *Service) hostless(id string) bool {
	p := &s.presence
	p.mu.Lock()
	if time.Since(p.since) >= presenceInterval {
		p.since, p.meetings = time.Now(), make(map[string]func() bool)
	}
	answer := p.meetings[id]
	if answer == nil {
		answer = sync.OnceValue(func() bool {
			ctx, cancel := context.WithTimeout(s.ctx, presenceTimeout)
			defer cancel()
			seated, err := s.seated(ctx, id)
			return err == nil && !slices.ContainsFunc(seated, func(p *livekit.ParticipantInfo) bool { return admission.Role(p.Attributes[roleAttribute]).Moderates() })
		})
		p.meetings[id] = answer
	}
	p.mu.Unlock()
	return answer()
}
