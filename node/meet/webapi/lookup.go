package webapi

import (
	"sync"
	"time"

	meetpb "maille/proto/meet"
)

// freshnessInterval is how often requests for unknown meetings can make a node call the Raft leader.
const freshnessInterval = 500 * time.Millisecond

// freshness caches whether this node has caught up with the leader. The zero value is ready to use.
type freshness struct {
	mu       sync.Mutex // guards the fields below
	checked  time.Time
	caughtUp bool
}

// check lets concurrent requests use the previous answer while it asks.
func (f *freshness) check(now time.Time, ask func() bool) bool {
	f.mu.Lock()
	due, caughtUp := now.Sub(f.checked) >= freshnessInterval, f.caughtUp
	if due {
		f.checked = now
	}
	f.mu.Unlock()
	if !due {
		return caughtUp
	}
	caughtUp = ask()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.caughtUp = caughtUp
	return caughtUp
}

// CaughtUp is like CatchUp, but reuses a recent answer, so that any request may call it.
func (rt *Router) CaughtUp() bool {
	return rt.node.Raft.Quorum() && rt.freshness.check(time.Now(), rt.CatchUp)
}

// LookUp returns the meeting that a browser asks for. A node that is new or cut off may not have received it yet, and
// must not tell the user that the link is dead.
func (rt *Router) LookUp(id string) (*meetpb.Meeting, error) {
	if m := rt.Directory.Get(id); m != nil {
		return m, nil
	}
	if !rt.CaughtUp() {
		return nil, ErrUnavailable
	}
	if m := rt.Directory.Get(id); m != nil {
		return m, nil
	}
	return nil, ErrNotFound
}
