package users

import (
	"context"
	"errors"
	"maps"
	"time"

	"maille/node/meet/signin"
)

const (
	// RetryInterval is how often Retry should be called.
	RetryInterval = time.Second
	// deferredLimit keeps the waiting users of a node at a few megabytes. Further ones are stored at their next visit.
	deferredLimit = 10_000
)

var errDeferredLimit = errors.New("too many users are waiting to be stored")

// Defer keeps a user in memory until Retry has stored them. Signing in needs no quorum, and a new cluster has none for
// its first seconds.
func (r *Registry) Defer(u *signin.User) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.deferred[u.ID]
	if old == nil && len(r.deferred) >= deferredLimit {
		return errDeferredLimit
	}
	if old == nil || !u.SignedIn.Before(old.SignedIn) {
		r.deferred[u.ID] = u
	}
	return nil
}

// Retry stores the deferred users, if catchUp reports that this node has applied the leader's log. It drops those whose
// session has ended, so that an erasure, which ends all sessions, is not undone.
func (r *Registry) Retry(ctx context.Context, catchUp func(context.Context) bool, ended func(session string) bool) {
	r.mu.Lock()
	waiting := maps.Clone(r.deferred)
	r.mu.Unlock()
	if len(waiting) == 0 || !catchUp(ctx) {
		return
	}
	for id, u := range waiting {
		if !ended(u.Session) && r.Note(ctx, u) != nil {
			return
		}
		r.mu.Lock()
		if r.deferred[id] == u {
			delete(r.deferred, id)
		}
		r.mu.Unlock()
	}
}
