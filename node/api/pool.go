package api

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"maille/node/auth"
	"maille/node/config"
)

// The fractions of each pool that one group of callers can hold. A host is a caller whose token has roomJoin: that
// token is in a participant's browser. An application is a scope, or an API key without a scope.
const (
	hostRoomShare        = 1.0 / 16 // the hosts of one room
	applicationHostShare = 3.0 / 8  // the hosts of one application
	hostShare            = 1.0 / 2  // all hosts; the rest is reserved for backends
	backendRoomShare     = 1.0 / 4  // a backend's tokens for one room, which the server SDKs sign for each call
	applicationShare     = 3.0 / 4
)

// share identifies a group of callers.
type share struct {
	name             string // shown to a caller who is refused
	fraction         float64
	scope, key, room string
}

// sharesOf returns the shares that a token's calls count against, narrowest first. A call waits for them in that order,
// so a flood queues in its own share and not ahead of other callers.
func sharesOf(c *auth.Claims, scopes config.Scopes) []share {
	scope, key, room := "", c.Key, c.Video.Room
	if s := scopes.OfKey(key); s != nil {
		scope, key = s.Name, ""
	}
	var out []share
	switch {
	case c.Video.RoomJoin:
		out = []share{
			{"this room's participants", hostRoomShare, scope, key, room},
			{"this application's participants", applicationHostShare, scope, key, ""},
			{name: "participants", fraction: hostShare},
		}
	case room != "":
		out = []share{{"this room", backendRoomShare, scope, key, room}}
	}
	return append(out, share{"this application", applicationShare, scope, key, ""}, share{name: "all applications", fraction: 1})
}

// pool divides a limited resource between callers.
type pool struct {
	size int64
	unit string // what the pool counts, for error messages

	mu       sync.Mutex // guards accounts and their users
	accounts map[share]*account
}

// account exists while a call holds or waits for part of a share.
type account struct {
	*semaphore.Weighted
	users int
}

func newPool(size int64, unit string) *pool {
	return &pool{size: size, unit: unit, accounts: make(map[share]*account)}
}

// take takes n units from each share, and waits for them until ctx is done. release can be called more than once.
func (p *pool) take(ctx context.Context, shares []share, n int64) (release func(), err error) {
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
			return nil, refuse(exhausted, "this node has reached its limit of %d %s for %s; retry later", p.limit(s), p.unit, s.name)
		}
		held = append(held, a)
	}
	return release, nil
}

// tryTake is like take, but does not wait.
func (p *pool) tryTake(shares []share, n int64) (release func(), err error) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return p.take(ctx, shares, n)
}

func (p *pool) limit(s share) int64 { return int64(float64(p.size) * s.fraction) }

func (p *pool) enter(s share) *account {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.accounts[s]
	if a == nil {
		a = &account{Weighted: semaphore.NewWeighted(p.limit(s))}
		p.accounts[s] = a
	}
	a.users++
	return a
}

func (p *pool) leave(s share) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.accounts[s].users--; p.accounts[s].users == 0 {
		delete(p.accounts, s)
	}
}
