package placement

import (
	"context"
	"sync"
)

// roomRegion identifies the part of a room that is served in one region.
type roomRegion struct{ room, region string }

// decisionLocks serialises the leader's placement decisions for each room and region. The zero value is usable.
type decisionLocks struct {
	mu    sync.Mutex // guards locks, and the users field of each
	locks map[roomRegion]*decisionLock
}

type decisionLock struct {
	held  chan struct{} // capacity 1
	users int           // the holder and the waiters
}

// do calls fn while it holds the lock for key. It returns the error of ctx if that is done first.
func (d *decisionLocks) do(ctx context.Context, key roomRegion, fn func() error) error {
	d.mu.Lock()
	if d.locks == nil {
		d.locks = make(map[roomRegion]*decisionLock)
	}
	l := d.locks[key]
	if l == nil {
		l = &decisionLock{held: make(chan struct{}, 1)}
		d.locks[key] = l
	}
	l.users++
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if l.users--; l.users == 0 {
			delete(d.locks, key)
		}
	}()
	select {
	case l.held <- struct{}{}:
		defer func() { <-l.held }()
		return fn()
	case <-ctx.Done():
		return toError(ctx.Err())
	}
}
