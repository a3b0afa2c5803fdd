package nearest

import (
	"slices"
	"time"
)

const (
	// margin is the RTT advantage below which regions count as equally near. It covers the measurement error.
	margin = 2 * time.Millisecond
	// moveGain is the RTT that a migration must save to be worth interrupting the media. It exceeds the differences
	// within a continent.
	moveGain = 60 * time.Millisecond
)

// choiceReason says why a region was chosen.
type choiceReason uint8

const (
	reasonEntry choiceReason = iota
	reasonMeasured
	// reasonExploring requires the caller to store the result of evidence.Try.
	reasonExploring
)

// joinRequest describes a join.
type joinRequest struct {
	// Entry is the region of the node that the client connected to.
	Entry string
	// Open lists the regions that would accept the participant. Without any, the join is not a trial.
	Open []string
	// Recheck is set for one join in recheckPeriod.
	Recheck bool
}

// Choose returns the region in which to locate a client. If that region is not open, placement picks one near it.
func (n *networkEstimate) Choose(j joinRequest) (string, choiceReason) {
	entry, best := n.region(j.Entry), n.best()
	usual, why := best, reasonMeasured
	switch {
	case n.Unusable != "":
		return j.Entry, reasonEntry
	case best == nil:
		usual, why = entry, reasonEntry
	case entry.unreachable:
	case entry.confirmed && entry.RTT <= best.RTT+margin:
		usual = entry
	case !entry.confirmed && n.someAreNear(entry, best):
		return j.Entry, reasonEntry
	}
	if r := n.trial(j, usual); r != nil {
		return r.Name, reasonExploring
	}
	return usual.Name, why
}

// best returns the confirmed region with the lowest RTT, or nil.
func (n *networkEstimate) best() *regionEstimate {
	return lowest(filter(n.credible, func(r *regionEstimate) bool { return r.confirmed }), byRTT)
}

// someAreNear reports whether some clients may be near an entry that is far from the best region. Geo-DNS may then know
// more about this client than its prefix does.
func (n *networkEstimate) someAreNear(entry, best *regionEstimate) bool {
	d := n.between(entry.Name, best.Name)
	return d > farDistance && entry.RTT < d/2 && slices.ContainsFunc(best.Samples(), func(rtt time.Duration) bool { return spans(rtt, d) })
}

// Move returns the region to which a session should migrate, or "". Both the session's own RTT and the network's must
// show the gain, so that a client with a slow access link stays.
func (n *networkEstimate) Move(from string, rtt time.Duration) string {
	best := n.best()
	if n.Unusable != "" || best == nil || min(rtt, n.region(from).RTT)-best.RTT < moveGain {
		return ""
	}
	return best.Name
}
