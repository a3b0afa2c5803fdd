package detour

import (
	"cmp"
	"slices"
)

const (
	// maxTransits is how many transit nodes are pinged at a time, besides the current one.
	maxTransits = 4
	// A transit node that misses over doubtfulLoss of its pings yields its turn to those that have missed fewer.
	doubtfulLoss = .15
)

// Node is what the cluster knows about a node.
type Node struct {
	Region string
	// Busy is set if it has little spare CPU time or bandwidth.
	Busy bool
	// Spare is the bandwidth that its own meetings leave, in bytes per second, or 0 if that is unknown.
	Spare float64
}

// option is a route that may be used.
type option struct {
	Route
	// cost is higher for a route that fewer of the link's rooms may use. The direct route's is 0.
	cost int
	// site is the region of the transit node, and busy is set if that node cannot spare the link's rate.
	site string
	busy bool
}

// rank is lower for a route that is worth a change although the current one works.
func (o option) rank() int { return 2*o.cost + oneIf(o.busy) }

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// transit is a node that a link could pass through.
type transit struct {
	option
	doubt    float64 // 0 unless its pings are lost
	pingedAt int64   // 0 unless they are
	// atEnd is set in the region of either end, whose nodes share a fault of the line between the two.
	atEnd bool
	rtt   int64
	// lottery spreads the links of a site over the nodes of another. turn is the resulting position among those.
	lottery nodeID
	turn    int
}

// options returns the routes to try, in order of preference. The caller holds mu.
func (r *Router) options(name string, now int64) []option {
	p, out := r.peers[name], []option{{}}
	if r.cfg.ListenAnyPort != nil {
		out = append(out, option{Route: Route{OtherPort: true}})
	}
	p.wanted.expire(now)
	var transits []transit
	for via, node := range r.peers {
		route := Route{Via: via}
		if via != p.Via && (via == name || !node.session.IsValid()) {
			p.forget(route)
			continue
		}
		busy := node.Busy || node.Spare > 0 && node.Spare < p.rate
		t := transit{
			option: option{route, p.cost(node.Region), cmp.Or(node.Region, via), busy},
			atEnd:  node.Region == p.Region || node.Region == r.region,
			rtt:    node.rtt, lottery: idOf(via + min(name, r.cfg.Self) + max(name, r.cfg.Self)),
		}
		t.doubt, t.pingedAt = p.doubt(t.option, now)
		transits = append(transits, t)
	}
	return append(out, shortlist(transits, p.Via)...)
}

// doubt returns the recent loss and the last ping's time of a lossy route, so that other routes are probed first. A
// route through a full site ranks just before the lossy ones. For all others, it returns zeros.
func (s *selector) doubt(o option, now int64) (loss float64, pingedAt int64) {
	for _, h := range []*history{s.histories[probe{o.Route, small}], s.histories[probe{o.Route, large}]} {
		if h != nil && len(h.pings) > 0 {
			answered, missed := h.count(now-lossWindow, h.settled(now, s.rtt))
			loss, pingedAt = max(loss, share(missed, answered)), max(pingedAt, h.pings[len(h.pings)-1].sentAt-never)
		}
	}
	switch {
	case loss > doubtfulLoss:
		return loss, pingedAt
	case s.isFull(o.site, now):
		return doubtfulLoss, 0
	}
	return 0, 0
}

// shortlist returns the current transit node and the most promising others, in order of preference. Faults tend to hit
// whole sites, so it takes one node of each before a second one.
func shortlist(transits []transit, current string) (out []option) {
	promise := func(a, b transit) int {
		return cmp.Or(cmp.Compare(a.doubt, b.doubt), cmp.Compare(a.pingedAt, b.pingedAt), a.rank()-b.rank())
	}
	slices.SortFunc(transits, func(a, b transit) int {
		return cmp.Or(promise(a, b), cmp.Compare(a.lottery, b.lottery))
	})
	turns := make(map[string]int)
	for i := range transits {
		transits[i].turn = turns[transits[i].site]
		turns[transits[i].site]++
	}
	slices.SortStableFunc(transits, func(a, b transit) int {
		return cmp.Or(promise(a, b), a.turn-b.turn, oneIf(a.atEnd)-oneIf(b.atEnd), cmp.Compare(a.rtt, b.rtt))
	})
	var chosen []transit
	for i, t := range transits {
		if i < maxTransits || t.Via == current {
			chosen = append(chosen, t)
		}
	}
	slices.SortStableFunc(chosen, func(a, b transit) int {
		return cmp.Or(a.rank()-b.rank(), cmp.Compare(a.doubt, b.doubt), a.turn-b.turn, cmp.Compare(a.rtt, b.rtt))
	})
	for _, t := range chosen {
		out = append(out, t.option)
	}
	return out
}
