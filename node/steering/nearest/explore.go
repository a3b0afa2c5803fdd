package nearest

import (
	"slices"
	"time"
)

const (
	// surveyLimit is the number of measured regions at which a new network's trials of nearby regions stop. Three locate
	// it, and two more correct for detours.
	surveyLimit = 5
	// recheckPeriod limits later trials to 3% of the joins. It is prime, so that a load balancer's rotation does not
	// always select the same network.
	recheckPeriod = 31
	// recheckInterval is the minimum time between a network's last trial and a recheck, which spares busy networks.
	recheckInterval = 10 * time.Minute
	// trialTimeout is how long a trial blocks the network's next one. A slow join takes 15 s, and its sample 5 s more.
	trialTimeout = 30 * time.Second
	// A trial yields no sample if the client uses TURN or cannot connect, or if the node runs a release before v1.0.0.
	// The region's next trial then waits for retryDelay, which grows by retryFactor each time.
	retryDelay  = 2 * time.Minute
	retryFactor = 8
	// farDistance is the RTT between regions above which a participant would notice a mistaken trial.
	farDistance = 50 * time.Millisecond
)

// trial returns the region that a join should try instead of its usual one, or nil.
func (n *networkEstimate) trial(j joinRequest, usual *regionEstimate) *regionEstimate {
	known := len(n.credible)
	switch {
	case !slices.Contains(j.Open, usual.Name), slices.ContainsFunc(n.Regions, n.onTrial):
		return nil
	case known == 0, known == 1 && !usual.measured(): // the entry region is as good a trial as any
		return nil
	case usual.measured() && usual.RTT <= tolerance:
		return nil
	}
	candidates := filter(n.Regions, func(r *regionEstimate) bool {
		return r != usual && slices.Contains(j.Open, r.Name) && !r.unreachable && !r.disputed && !n.backingOff(r) &&
			(!n.far(usual, r) || n.vouchedFor(r, usual))
	})
	possible := filter(candidates, n.mayBeNearest)

	// Expiry does not restart the survey, or a network with a few sessions a week would always be exploring.
	nearest := lowest(n.credible, byRTT)
	surveying := len(n.around(nearest)) < surveyLimit && n.now.Sub(n.since) < evidenceLife
	unmeasured := filter(possible, func(r *regionEstimate) bool { return !r.measured() })
	if r := lowest(filter(unmeasured, func(r *regionEstimate) bool { return n.far(nearest, r) }), n.misfit); r != nil {
		return r
	}
	if surveying && len(unmeasured) > 0 {
		return lowest(unmeasured, n.misfit)
	}
	if r := lowest(filter(candidates, (*regionEstimate).measured), hope); r != nil &&
		(!usual.measured() || hope(r)+margin < usual.RTT) {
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
func (n *networkEstimate) needsSecondOpinion(r, usual *regionEstimate) bool {
	detour := usual.RTT + n.between(usual.Name, r.Name) + tolerance
	return len(r.samples) == 1 && (!r.confirmed && r.RTT > detour || n.far(usual, r) && r.stored.GetTriedMs() == 0)
}

// recheck returns the region whose estimate is the most outdated, if a recheck is due.
func (n *networkEstimate) recheck(regions []*regionEstimate) *regionEstimate {
	if slices.ContainsFunc(n.Regions, func(r *regionEstimate) bool { return n.sinceTrial(r) < recheckInterval }) {
		return nil
	}
	if r := lowest(filter(regions, func(r *regionEstimate) bool { return !r.measured() }), n.misfit); r != nil {
		return r
	}
	outdated := filter(regions, func(r *regionEstimate) bool { return n.now.Sub(r.Sampled()) >= recheckInterval })
	return lowest(outdated, func(r *regionEstimate) time.Duration { return r.Sampled().Sub(n.now) })
}

// hope returns the RTT that one more sample could confirm for a measured region.
func hope(r *regionEstimate) time.Duration {
	if len(r.samples) < majority {
		return r.RTT
	}
	return min(r.RTT, rtt(r.samples[len(r.samples)-1]))
}

// LowerBound applies the triangle inequality: a network 10 ms from Paris is at least 170 ms from a region that is
// 180 ms from Paris. The opposite bound is not used, because a client's route to a region can take any detour.
func (n *networkEstimate) LowerBound(r *regionEstimate) (bound time.Duration) {
	for _, from := range n.credible {
		if d := n.between(from.Name, r.Name); d != unknownDistance {
			bound = max(bound, d-min(d/4, distanceError)-from.RTT)
		}
	}
	return bound
}

// mayBeNearest reports whether a region could beat the lowest estimate, which must exist. A far one must be able to halve it.
func (n *networkEstimate) mayBeNearest(r *regionEstimate) bool {
	nearest := lowest(n.credible, byRTT)
	if n.far(nearest, r) {
		return n.LowerBound(r) < nearest.RTT/2
	}
	return n.LowerBound(r)+margin < nearest.RTT && nearest.RTT > tolerance
}

// misfit rates how badly the estimates fit a network that is located in r. For such a network, each would exceed the
// distance from r by the same access latency.
func (n *networkEstimate) misfit(r *regionEstimate) time.Duration {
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
func (n *networkEstimate) around(r *regionEstimate) []*regionEstimate {
	return filter(n.credible, func(other *regionEstimate) bool { return !n.far(r, other) })
}

// vouchedFor reports whether this client, or two others, have samples that suggest a region far from the usual one.
func (n *networkEstimate) vouchedFor(r, usual *regionEstimate) bool {
	apart, clients := n.between(usual.Name, r.Name), make(map[clientNetwork]bool)
	for _, from := range n.Regions {
		d := n.between(from.Name, r.Name)
		for _, s := range from.samples {
			if d > farDistance && spans(rtt(s), d) || d <= farDistance && rtt(s) < apart/2 {
				clients[clientNetwork(s.Client)] = true
			}
		}
	}
	return apart != unknownDistance && (len(clients) > 1 || clients[n.client])
}

// spans reports whether an RTT is long enough for the client to be at the other end of a distance.
func spans(rtt, distance time.Duration) bool { return rtt >= distance*2/3 }

func (n *networkEstimate) far(a, b *regionEstimate) bool {
	return n.between(a.Name, b.Name) > farDistance
}

func (n *networkEstimate) sinceTrial(r *regionEstimate) time.Duration {
	return n.now.Sub(time.UnixMilli(r.stored.GetTriedMs()))
}

func (n *networkEstimate) onTrial(r *regionEstimate) bool {
	return r.stored.GetUnanswered() > 0 && n.sinceTrial(r) < trialTimeout
}

func (n *networkEstimate) backingOff(r *regionEstimate) bool {
	delay := retryDelay
	for i := r.stored.GetUnanswered(); i > 1 && delay < evidenceLife; i-- {
		delay *= retryFactor
	}
	return r.stored.GetUnanswered() > 0 && n.sinceTrial(r) < delay
}
