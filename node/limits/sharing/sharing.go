// Package sharing divides a resource that requests hold for a while, such as memory or slots, between nested groups of
// callers.
package sharing

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Share is the part of a pool that one group of callers can hold.
type Share struct {
	// Name is the kind of group, and can be shown to a caller who is refused.
	Name     string
	Fraction float64
	// Group tells the groups of one kind apart. It must be comparable.
	Group any
}

// Pool is safe for concurrent use once Size is set.
type Pool struct {
	Size int64

	mu       sync.Mutex // guards accounts and their users
	accounts map[Share]*account
}

// account exists while a request holds or waits for part of a share.
type account struct {
	*semaphore.Weighted
	users int
}

// Take takes n units from each share, and waits for them until ctx is done. It then returns the share that is full.
// The narrowest share must be first, so that a flood queues in its own and not ahead of other callers. release can be
// called more than once.
func (p *Pool) Take(ctx context.Context, shares []Share, n int64) (release func(), full *Share) {
	var held []*account
	release = func() {
		for i, a := range held {
			a.Release(n)
			p.leave(shares[i])
		}
		held = nil
	}
	for _, s := range shares {
		a := p.enter(s)
		if !a.TryAcquire(n) && a.Acquire(ctx, n) != nil {
			p.leave(s)
			release()
			return nil, &s
		}
		held = append(held, a)
	}
	return release, nil
}

// TryTake is like Take, but does not wait.
func (p *Pool) TryTake(shares []Share, n int64) (release func(), full *Share) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return p.Take(ctx, shares, n)
}

// Limit returns the units that a share can hold.
func (p *Pool) Limit(s Share) int64 { return int64(float64(p.Size) * s.Fraction) }

// Idle reports whether no request holds or waits for anything.
func (p *Pool) Idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.accounts) == 0
}

func (p *Pool) enter(s Share) *account {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.accounts == nil {
		p.accounts = make(map[Share]*account)
	}
	a := p.accounts[s]
	if a == nil {
		a = &account{Weighted: semaphore.NewWeighted(p.Limit(s))}
		p.accounts[s] = a
	}
	a.users++
	return a
}

func (p *Pool) leave(s Share) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.accounts[s].users--; p.accounts[s].users == 0 {
		delete(p.accounts, s)
	}
}
