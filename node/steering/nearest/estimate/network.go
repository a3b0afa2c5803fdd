package estimate

import (
	"cmp"
	"slices"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

const (
	// unreachableTimeout is how long a network avoids a region that its clients failed to reach. Each new attempt can cost
	// a participant 10 s.
	unreachableTimeout = time.Hour
	// distanceError is how far an RTT between regions may exceed the direct path, due to detours or estimation.
	distanceError = 10 * time.Millisecond
)

// Network is the evidence about a network as it applies to one client at one time.
type Network struct {
	// Regions lists the regions that have nodes, by name.
	Regions []*Region
	// Unusable says why the samples do not predict a client's RTT. It is empty if they do.
	Unusable string

	distances
	now    time.Time
	client Client
	since  time.Time // when learning started or restarted
	// credible lists the regions whose estimates may be used to reason about other regions.
	credible []*Region
}

// Region is the estimate for one region.
type Region struct {
	Name string
	// RTT is 0 without samples.
	RTT time.Duration

	stored  *meshpb.RegionEvidence // may be nil
	samples []*meshpb.RTTSample    // the current ones that have an RTT
	// confirmed means that RTT does not rest on a single other client.
	confirmed bool
	// disputed means that RTT is unconfirmed, and impossibly low given a confirmed region.
	disputed    bool
	unreachable bool
}

// Read computes the estimates for a client.
func (e Evidence) Read(now time.Time, v view.Snapshot, client Client) *Network {
	n := &Network{distances: distancesOf(v), now: now, client: client}
	var all []*meshpb.RTTSample
	firstMs := now.UnixMilli()
	for _, name := range v.Regions() {
		current := e.current(name, now)
		r := &Region{Name: name, stored: e[name], samples: measured(current), unreachable: unreachable(current, now)}
		r.RTT, r.confirmed = estimateFor(client, r.samples)
		n.Regions, all = append(n.Regions, r), append(all, current...)
		firstMs = min(firstMs, cmp.Or(r.stored.GetFirstMs(), firstMs))
	}
	n.since = time.UnixMilli(max(firstMs, e.changedMs()))
	n.findContradictions()
	n.credible = filter(n.Regions, func(r *Region) bool { return r.measured() && !r.disputed && !r.unreachable })
	if proxied(all) {
		n.Unusable = "the address belongs to a proxy: its clients' media comes from other networks"
	}
	return n
}

func estimateFor(client Client, samples []*meshpb.RTTSample) (_ time.Duration, confirmed bool) {
	if len(samples) == 0 {
		return 0, false
	}
	if len(samples) >= majority || len(samples) == 2 && agree(rtt(samples[0]), rtt(samples[1])) {
		return typical(samples), true
	}
	for _, s := range samples {
		if Client(s.Client) == client {
			return rtt(s), true
		}
	}
	return typical(samples), false
}

// findContradictions looks for two distant regions that both appear close to the network.
func (n *Network) findContradictions() {
	for _, a := range filter(n.Regions, func(r *Region) bool { return r.confirmed }) {
		for _, b := range filter(n.Regions, (*Region).measured) {
			switch d := n.between(a.Name, b.Name); {
			case d == unknownDistance || 2*(a.RTT+b.RTT)+distanceError >= d:
			case b.confirmed:
				n.Unusable = "the network has clients near both " + b.Name + " and " + a.Name
			default:
				b.disputed = true
			}
		}
	}
}

// unreachable reports whether the last few clients all failed to connect.
func unreachable(samples []*meshpb.RTTSample, now time.Time) bool {
	if len(samples) < majority || now.Sub(time.UnixMilli(samples[len(samples)-1].AtMs)) >= unreachableTimeout {
		return false
	}
	return !slices.ContainsFunc(samples[len(samples)-majority:], func(s *meshpb.RTTSample) bool { return s.Kind != meshpb.RTTSample_FAILED })
}

// proxied reports whether several of the latest clients, and at least half, sent their media from another network.
func proxied(samples []*meshpb.RTTSample) bool {
	slices.SortStableFunc(samples, func(a, b *meshpb.RTTSample) int { return cmp.Compare(b.AtMs, a.AtMs) })
	seen, indirect := make(map[uint32]bool), 0
	for _, s := range samples {
		if len(seen) < sampleLimit && !seen[s.Client] && s.Kind != meshpb.RTTSample_FAILED {
			seen[s.Client] = true
			if s.Kind == meshpb.RTTSample_INDIRECT {
				indirect++
			}
		}
	}
	return indirect > 1 && 2*indirect >= len(seen)
}

func (n *Network) region(name string) *Region {
	for _, r := range n.Regions {
		if r.Name == name {
			return r
		}
	}
	return &Region{Name: name}
}

// State describes a region's estimate to an operator.
func (n *Network) State(r *Region) string {
	switch {
	case r.unreachable:
		return "unreachable"
	case n.onTrial(r):
		return "being explored"
	case r.confirmed:
		return "confirmed"
	case r.measured():
		return "unconfirmed"
	case len(n.credible) > 0 && !n.mayBeNearest(r):
		return "ruled out"
	}
	return "unmeasured"
}

func (r *Region) measured() bool { return len(r.samples) > 0 }

// Samples returns one RTT per client, oldest first.
func (r *Region) Samples() []time.Duration { return rtts(r.samples) }

// Sampled returns the time of the newest sample, or the zero time.
func (r *Region) Sampled() time.Time {
	if !r.measured() {
		return time.Time{}
	}
	return time.UnixMilli(r.samples[len(r.samples)-1].AtMs)
}

// lowest returns the first region with the lowest key, or nil if there are no regions.
func lowest(regions []*Region, key func(*Region) time.Duration) *Region {
	if len(regions) == 0 {
		return nil
	}
	return slices.MinFunc(regions, func(a, b *Region) int { return cmp.Compare(key(a), key(b)) })
}

func byRTT(r *Region) time.Duration { return r.RTT }
