package placement

import (
	"context"
	"sync"

	"maille/relay/fault"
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
	// created is true if a decision has created the room and no caller has received that result yet. held guards it.
	created bool
}

// do calls decide while it holds the lock for key. It returns as soon as ctx is done. A decision that has started then
// still finishes, so that a retry finds its result instead of proposing a second command.
func (d *decisionLocks) do(ctx context.Context, key roomRegion, decide func(context.Context) (Assignment, error)) (Assignment, error) {
	l := d.use(key)
	select {
	case l.held <- struct{}{}:
	case <-ctx.Done():
		d.release(key, l)
		return Assignment{}, toError(ctx.Err())
	}
	type result struct {
		Assignment
		err error
	}
	done := make(chan result)
	fault.Critical(nil, func() {
		defer d.release(key, l)
		defer func() { <-l.held }()
		detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), attemptTimeout)
		defer cancel()
		a, err := decide(detached)
		l.created = l.created || a.Created
		a.Created = l.created && err == nil
		select {
		case done <- result{a, err}:
			l.created = l.created && err != nil
		case <-ctx.Done():
		}
	})
	select {
	case r := <-done:
		return r.Assignment, r.err
	case <-ctx.Done():
		return Assignment{}, toError(ctx.Err())
	}
}

// use returns the lock for key, which exists until all of its users have called release.
func (d *decisionLocks) use(key roomRegion) *decisionLock {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.locks == nil {
		d.locks = make(map[roomRegion]*decisionLock)
	}
	l := d.locks[key]
	if l == nil {
		l = &decisionLock{held: make(chan struct{}, 1)}
		d.locks[key] = l
	}
	l.users++
	return l
}

func (d *decisionLocks) release(key roomRegion, l *decisionLock) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l.users--; l.users == 0 {
		delete(d.locks, key)
	}
}
