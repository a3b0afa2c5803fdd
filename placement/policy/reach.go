package policy

import (
	"net/netip"
	"slices"
	"time"

	"maille/mesh/view"
)

const (
	// markNetworks is the number of networks whose clients must fail before a node is unreachable. One client can have
	// two: Wi-Fi and mobile, or its own and that of a VPN.
	markNetworks = 3
	// trialNetworks is the number that ends a trial. It is lower, because each failure delays a participant.
	trialNetworks = 2
	// evidenceRetention is how long a failure counts. It spans the start of a meeting on a quiet node.
	evidenceRetention = 15 * time.Minute
	// evidenceLimit is the number of failures kept. It leaves room for markNetworks in both address families.
	evidenceLimit = 16
	// The time until the next trial doubles between these limits. The longest is the time that a recovery can take.
	minTrialInterval = time.Minute
	maxTrialInterval = 8 * time.Minute
)

// Failure is a client's failed attempt to connect its media to a node.
type Failure struct {
	Client  string
	Network netip.Prefix
	At      time.Time
}

// evidence holds at most one failure for each client and each network.
type evidence []Failure

func (e *evidence) add(f Failure) {
	if !f.Network.IsValid() {
		return
	}
	all := append(slices.DeleteFunc(*e, func(o Failure) bool { return o.Client == f.Client || o.Network == f.Network }), f)
	*e = all[max(len(all)-evidenceLimit, 0):]
}

// networks counts IPv4 and IPv6 separately, because a dual-stack client has a network in each.
func (e evidence) networks(now time.Time) int {
	var v4, v6 int
	for _, f := range e {
		switch {
		case now.Sub(f.At) > evidenceRetention:
		case f.Network.Addr().Is4():
			v4++
		default:
			v6++
		}
	}
	return max(v4, v6)
}

// Reachability is a circuit breaker for one node's media ports. The zero value is ready to use. It is not safe for
// concurrent use.
//
// A failure counts only once the same client has connected to another node. That shows that the client works, and gives
// it an address that it cannot spoof.
type Reachability struct {
	suspected, confirmed evidence
	// since is the last connection, or the start of the next or current trial. Earlier failures do not count.
	since         time.Time
	trialInterval time.Duration // 0 while the node is reachable
}

// Connected records that a client's media has connected to the node.
func (r *Reachability) Connected(now time.Time) { *r = Reachability{since: now} }

// Suspect records a failure, with the network of the client's signalling connection.
func (r *Reachability) Suspect(f Failure) { r.suspected.add(f) }

// Suspected reports whether enough clients have failed to warn the operator, even if none has connected elsewhere.
func (r *Reachability) Suspected(now time.Time) bool {
	return r.suspected.networks(now) >= markNetworks
}

// Confirm records that the client of a failure has connected to another node, from f.Network.
func (r *Reachability) Confirm(now time.Time, f Failure) {
	if !f.At.After(r.since) {
		return
	}
	r.confirmed.add(f)
	if n := r.confirmed.networks(now); n >= markNetworks || r.trialInterval > 0 && n >= trialNetworks {
		r.trialInterval = min(max(2*r.trialInterval, minTrialInterval), maxTrialInterval)
		r.confirmed, r.since = nil, now.Add(r.trialInterval)
	}
}

// State returns the value to advertise as view.Load.Reach.
func (r *Reachability) State(now time.Time) view.Reach {
	switch {
	case r.trialInterval == 0:
		return view.Reachable
	case now.Before(r.since):
		return view.Unreachable
	}
	return view.OnTrial
}

// refuseUnreachable excludes the unreachable nodes, unless no other is eligible. rows is in the order of v.Nodes.
func refuseUnreachable(v view.Snapshot, rows []Row) {
	alternative := false
	for i, n := range v.Nodes {
		alternative = alternative || rows[i].Eligible() && n.Load.Reach != view.Unreachable
	}
	for i, n := range v.Nodes {
		if alternative && rows[i].Eligible() && n.Load.Reach == view.Unreachable {
			rows[i] = Row{Node: n.Name, Region: n.Region, Serves: rows[i].Serves, Refused: RefusedUnreachable}
		}
	}
}

// Detour returns the nodes to add to a client's Request.Avoid: as many doubtful ones as possible, provided that feasible
// accepts the list. failed lists the nodes to which the client's media has not connected, oldest first. returning is true
// if the client comes from a running meeting.
//
// Another region is preferred to another node, because the nodes of a region usually share a firewall and a route. A
// client that has failed everywhere tries the nodes in turn.
func Detour(v view.Snapshot, failed []string, returning bool, feasible func(avoid []string) bool) []string {
	var marked, neighbours []string
	for _, n := range v.Nodes {
		if n.Load.Reach == view.Unreachable || n.Load.Reach == view.OnTrial && (returning || len(failed) > 0) {
			marked = append(marked, n.Name)
		}
		if slices.Contains(failed, n.Name) {
			for _, other := range v.InRegion(n.Region) {
				neighbours = append(neighbours, other.Name)
			}
		}
	}
	choices := [][]string{slices.Concat(marked, neighbours), slices.Concat(marked, failed)}
	for i := range failed {
		choices = append(choices, failed[i:])
	}
	for _, avoid := range choices {
		if len(avoid) == 0 || feasible(avoid) {
			return avoid
		}
	}
	return nil
}
