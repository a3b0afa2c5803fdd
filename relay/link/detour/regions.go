package detour

import "slices"

// regionLimit is the intersection of several lists of allowed regions. The zero value allows all regions.
type regionLimit struct {
	limited bool
	regions []string
}

func (l *regionLimit) narrow(regions []string) {
	if !l.limited {
		l.limited, l.regions = true, slices.Clone(regions)
	}
	l.regions = slices.DeleteFunc(l.regions, func(r string) bool { return !slices.Contains(regions, r) })
}

func (l *regionLimit) allows(region string) bool {
	return !l.limited || slices.Contains(l.regions, region)
}

// Admit reports whether data that must stay within the given regions may be sent to a peer. If so, the Router keeps the
// current session's packets within them: it ends the session before it uses a transit node elsewhere. If not, it looks
// for a route that is allowed. An empty list allows all regions.
func (r *Router) Admit(name string, regions []string) bool {
	if len(regions) == 0 {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peer(name)
	p.wanted.narrow(regions)
	if p.Via != "" && !slices.Contains(regions, r.regionOf(p.Via)) {
		return false
	}
	p.carried.narrow(regions)
	return true
}

// regionOf returns "" for an unknown node, which no limit allows.
func (r *Router) regionOf(name string) string {
	if p := r.peers[name]; p != nil {
		return p.region
	}
	return ""
}

// cost ranks a transit node: 0 if all of the link's rooms allow it, 1 if some remain without a route, and 2 if the
// session must also restart.
func (p *peer) cost(region string) int {
	switch {
	case !p.carried.allows(region):
		return 2
	case !p.wanted.allows(region):
		return 1
	}
	return 0
}
