package estimate

import (
	"slices"
	"time"
)

const (
	// surveyLimit is the number of measured regions at which a new network's trials of nearby regions stop. Three locate
	// it, and two more correct for detours.
	surveyLimit = 5
	// RecheckPeriod limits later trials to 3% of the joins. It is prime, so that a load balancer's rotation does not
	// always select the same network.
	RecheckPeriod = 31
	// recheckInterval is the minimum time between a network's last trial and a recheck, which spares busy networks.
	recheckInterval = 10 * time.Minute
	// trialTimeout is how long a trial blocks the network's next one. A slow join takes 15 s, and its sample 5 s more.
	trialTimeout = 30 * time.Second
	// A trial yields no sample if the client uses TURN or cannot connect.
	// The region's next trial then waits for retryDelay, which grows by retryFactor each time.
	retryDelay  = 2 * time.Minute
	retryFactor = 8
	// farDistance is the RTT between regions above which a participant would notice a mistaken trial.
	farDistance = 50 * time.Millisecond
)

// trial returns the region that a join should try instead of its usual one, or nil.
func (n *Network) trial(j Join, usual *Region) *Region {
	known := len(n.credible)
	switch {
	case !slices.Contains(j.Open, usual.Name), slices.ContainsFunc(n.Regions, n.onTrial):
		return nil
	case known == 0, known == 1 && !usual.measured(): // the entry region is as good a trial as any
		return nil
	case usual.measured() && usual.RTT <= tolerance:
		return nil
	}
	candidates := filter(n.Regions, func(r *Region) bool {
		return r != usual && slices.Contains(j.Open, r.Name) && !r.unreachable && !r.disputed && !n.backingOff(r) &&
			(!n.far(usual, r) || n.vouchedFor(r, usual))
	})
	possible := filter(candidates, n.mayBeNearest)

	// Expiry does not restart the survey, or a network with a few sessions a week would always be exploring.
	nearest := lowest(n.credible, byRTT)
	surveying := len(n.around(nearest)) < surveyLimit && n.now.Sub(n.since) < Life
	unmeasured := filter(possible, func(r *Region) bool { return !r.measured() })
	if r := lowest(filter(unmeasured, func(r *Region) bool { return n.far(nearest, r) }), n.misfit); r != nil {
		return r
	}
	if surveying && len(unmeasured) > 0 {
		return lowest(unmeasured, n.misfit)
	}
	r := lowest(filter(candidates, (*Region).measured), hope)
	if r != nil && (!usual.measured() || hope(r)+margin < usual.RTT) {
		return r
	}
	if !usual.confirmed {
		return nil
	}
	for _, r := range possible {
		if n.needsSecondOpinion(r, usual) {
			return r
		}
	}
	if !j.Recheck {
		return nil
	}
	return n.recheck(possible)
}

// needsSecondOpinion reports whether a region has only one sample, which may describe a bad session: it is slower than the
// detour through the usual region, or it is the one that sent the network far away.
func (n *Network) needsSecondOpinion(r, usual *Region) bool {
	detour := usual.RTT + n.between(usual.Name, r.Name) + tolerance
	return len(r.samples) == 1 && (!r.confirmed && r.RTT > detour || n.far(usual, r) && r.stored.GetTriedMs() == 0)
}

// recheck returns the region whose estimate is the most outdated, if a recheck is due.
func (n *Network) recheck(regions []*Region) *Region {
	if slices.ContainsFunc(n.Regions, func(r *Region) bool { return n.sinceTrial(r) < recheckInterval }) {
		return nil
	}
	if r := lowest(filter(regions, func(r *Region) bool { return !r.measured() }), n.misfit); r != nil {
		return r
	}
	outdated := filter(regions, func(r *Region) bool { return n.now.Sub(r.Sampled()) >= recheckInterval })
	return lowest(outdated, func(r *Region) time.Duration { return r.Sampled().Sub(n.now) })
}

// hope returns the RTT that one more sample could confirm for a measured region.
func hope(r *Region) time.Duration {
	if len(r.samples) < majority {
		return r.RTT
	}
	return min(r.RTT, rtt(r.samples[len(r.samples)-1]))
}

// LowerBound applies the triangle inequality: a network 10 ms from Paris is at least 170 ms from a region that is
// 180 ms from Paris. The opposite bound is not used, because a client's route to a region can take any detour.
func (n *Network) LowerBound(r *Region) (bound time.Duration) {
	for _, from := range n.credible {
		if d := n.between(from.Name, r.Name); d != unknownDistance {
			bound = max(bound, d-min(d/4, distanceError)-from.RTT)
		}
	}
	return bound
}

// mayBeNearest reports whether a region could beat the lowest estimate, which must exist. A far one must be able to halve it.
func (n *Network) mayBeNearest(r *Region) bool {
	nearest := lowest(n.credible, byRTT)
	if n.far(nearest, r) {
		return n.LowerBound(r) < nearest.RTT/2
	}
	return n.LowerBound(r)+margin < nearest.RTT && nearest.RTT > tolerance
}

// misfit rates how badly the estimates fit a network that is located in r. For such a network, each would exceed the
// distance from r by the same access latency.
func (n *Network) misfit(r *Region) time.Duration {
	references := n.around(r) // a long route's detours would hide the differences between neighbours
	if len(references) == 0 {
		references = n.credible
	}
	var access []time.Duration
	for _, from := range references {
		access = append(access, from.RTT-n.between(from.Name, r.Name))
	}
	low, high := slices.Min(access), slices.Max(access)
	return high - low + low.Abs()/4 // among equal fits, a short access link is the likelier explanation
}

// around returns the credible regions that are not far from r.
func (n *Network) around(r *Region) []*Region {
	return filter(n.credible, func(other *Region) bool { return !n.far(r, other) })
}

// vouchedFor reports whether this client, or two others, have samples that suggest a region far from the usual one.
func (n *Network) vouchedFor(r, usual *Region) bool {
	apart, clients := n.between(usual.Name, r.Name), make(map[Client]bool)
	for _, from := range n.Regions {
		d := n.between(from.Name, r.Name)
		for _, s := range from.samples {
			if d > farDistance && spans(rtt(s), d) || d <= farDistance && rtt(s) < apart/2 {
				clients[Client(s.Client)] = true
			}
		}
	}
	return apart != unknownDistance && (len(clients) > 1 || clients[n.client])
}

// spans reports whether an RTT is long enough for the client to be at the other end of a distance.
func spans(rtt, distance time.Duration) bool { return rtt >= distance*2/3 }

func (n *Network) far(a, b *Region) bool { return n.between(a.Name, b.Name) > farDistance }

func (n *Network) sinceTrial(r *Region) time.Duration {
	return n.now.Sub(time.UnixMilli(r.stored.GetTriedMs()))
}

func (n *Network) onTrial(r *Region) bool {
	return r.stored.GetUnanswered() > 0 && n.sinceTrial(r) < trialTimeout
}

func (n *Network) backingOff(r *Region) bool {
	delay := retryDelay
	for i := r.stored.GetUnanswered(); i > 1 && delay < Life; i-- {
		delay *= retryFactor
	}
	return r.stored.GetUnanswered() > 0 && n.sinceTrial(r) < delay
}
