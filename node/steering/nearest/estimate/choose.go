package estimate

import (
	"slices"
	"time"
)

const (
	// margin is the RTT advantage below which regions count as equally near. It covers the measurement error.
	margin = 2 * time.Millisecond
	// MoveGain is the RTT that a migration must save to be worth interrupting the media. It exceeds the differences
	// within a continent.
	MoveGain = 60 * time.Millisecond
)

// Reason says why a region was chosen.
type Reason uint8

const (
	Entry Reason = iota
	Measured
	// Exploring requires the caller to store the result of Evidence.Try.
	Exploring
)

// Join describes a join.
type Join struct {
	// Entry is the region of the node that the client connected to.
	Entry string
	// Open lists the regions that would accept the participant. Without any, the join is not a trial.
	Open []string
	// Recheck is set for one join in RecheckPeriod.
	Recheck bool
}

// Choose returns the region in which to locate a client. If that region is not open, placement picks one near it.
func (n *Network) Choose(j Join) (string, Reason) {
	entry, best := n.region(j.Entry), n.best()
	usual, why := best, Measured
	switch {
	case n.Unusable != "":
		return j.Entry, Entry
	case best == nil:
		usual, why = entry, Entry
	case entry.unreachable:
	case entry.confirmed && entry.RTT <= best.RTT+margin:
		usual = entry
	case !entry.confirmed && n.someAreNear(entry, best):
		return j.Entry, Entry
	}
	if r := n.trial(j, usual); r != nil {
		return r.Name, Exploring
	}
	return usual.Name, why
}

// best returns the confirmed region with the lowest RTT, or nil.
func (n *Network) best() *Region {
	return lowest(filter(n.credible, func(r *Region) bool { return r.confirmed }), byRTT)
}

// someAreNear reports whether some clients may be near an entry that is far from the best region. Geo-DNS may then know
// more about this client than its prefix does.
func (n *Network) someAreNear(entry, best *Region) bool {
	d := n.between(entry.Name, best.Name)
	return d > farDistance && entry.RTT < d/2 && slices.ContainsFunc(best.Samples(), func(rtt time.Duration) bool { return spans(rtt, d) })
}

// Move returns the region to which a session should migrate, or "". Both the session's own RTT and the network's must
// show the gain, so that a client with a slow access link stays.
func (n *Network) Move(from string, rtt time.Duration) string {
	best := n.best()
	if n.Unusable != "" || best == nil || min(rtt, n.region(from).RTT)-best.RTT < MoveGain {
		return ""
	}
	return best.Name
}
