package detour

import (
	"slices"
	"time"

	"maille/relay"
)

// limitTimeout is how long a region limit outlasts the last call of Admit. A room calls it several times a second.
const limitTimeout = int64(30 * time.Second)

// regionLimits is the intersection of several lists of allowed regions. Without any, all regions are allowed.
type regionLimits []regionLimit

type regionLimit struct {
	regions   []string
	renewedAt int64
}

func (all *regionLimits) renew(regions []string, now int64) {
	if i := slices.IndexFunc(*all, func(l regionLimit) bool { return slices.Equal(l.regions, regions) }); i >= 0 {
		(*all)[i].renewedAt = now
	} else {
		*all = append(*all, regionLimit{slices.Clone(regions), now})
	}
}

func (all *regionLimits) expire(now int64) {
	*all = slices.DeleteFunc(*all, func(l regionLimit) bool { return now-l.renewedAt > limitTimeout })
}

func (all regionLimits) allow(region string) bool {
	return !slices.ContainsFunc(all, func(l regionLimit) bool { return !slices.Contains(l.regions, region) })
}

// Admit reports whether data that must stay within the given regions may be sent to a peer. If so, the Router keeps the
// current session's packets within them: it ends the session before it uses a transit node elsewhere. If not, it looks
// for a route that is allowed. An empty list allows all regions. A caller that keeps sending must repeat the call
// within limitTimeout.
func (r *Router) Admit(name string, regions []string) bool {
	if len(regions) == 0 {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p, now := r.peer(name), relay.Now()
	p.wanted.expire(now)
	p.wanted.renew(regions, now)
	if p.Via != "" && !slices.Contains(regions, r.regionOf(p.Via)) {
		return false
	}
	p.carried.renew(regions, now)
	return true
}

// Flushed reports that a session has no old data left to send or to retransmit. Until then, a limit that has ended
// allows a detour through another region only after a restart.
func (r *Router) Flushed(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peer(name).carried.expire(relay.Now())
}

// regionOf returns "" for an unknown node, which no limit allows.
func (r *Router) regionOf(name string) string {
	if p := r.peers[name]; p != nil {
		return p.Region
	}
	return ""
}

// mustRestart reports whether a session has carried data that must not take the peer's route. The caller holds mu.
func (r *Router) mustRestart(p *peer) bool { return p.Via != "" && !p.carried.allow(r.regionOf(p.Via)) }

// cost ranks a transit node: 0 if all of the link's rooms allow it, 1 if some remain without a route, and 2 if the
// session must also restart.
func (p *peer) cost(region string) int {
	switch {
	case p.wanted.allow(region):
		return 0
	case p.carried.allow(region):
		return 1
	}
	return 2
}
