package rooms

import (
	"sync"
	"time"

	"maille/node/room"
	"maille/node/util/pause"
)

// renewInterval is the time between two renewals of a room's tokens. It exceeds a second, the precision of their issue
// times.
const renewInterval = 1100 * time.Millisecond

// renewals holds the rooms whose participants need new tokens, with the latest issue time that is no longer valid.
type renewals struct {
	mu    sync.Mutex // guards until
	until map[*room.Room]time.Time
}

// add reports whether the room was not on the list.
func (l *renewals) add(r *room.Room, until time.Time) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == nil {
		l.until = make(map[*room.Room]time.Time)
	}
	old, known := l.until[r]
	if until.After(old) {
		l.until[r] = until
	}
	return !known
}

// finish removes a room, and returns true, if a token that is issued now is valid.
func (l *renewals) finish(r *room.Room, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	done := now.Truncate(time.Second).After(l.until[r])
	if done {
		delete(l.until, r)
	}
	return done
}

// renewTokens replaces the tokens that a cutoff for a whole room has affected, so that their holders can still resume.
func (s *Service) renewTokens(concerns func(room string) bool, until time.Time) {
	for _, r := range s.All() {
		if !concerns(r.Name()) || !s.renewals.add(r, until) {
			continue
		}
		s.spawn(r, func() {}, func() {
			for done := false; !done; r.Sessions.KeysChanged() {
				if !pause.For(s.ctx, renewInterval) {
					return
				}
				done = s.renewals.finish(r, s.mesh.Cluster().AgreedNow())
			}
		})
	}
}
