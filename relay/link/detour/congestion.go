package detour

import (
	"cmp"
	"time"
)

// Pings cannot measure spare bandwidth. A link whose route is too narrow therefore tries a route through each site
// with its traffic, and stays on the first that carries it.

const (
	// What each route has carried is remembered for minFullHold. Trying the direct route again costs a few seconds of
	// reduced video, so that time doubles up to maxFullHold while the congestion lasts.
	minFullHold = int64(time.Minute)
	maxFullHold = int64(8 * time.Minute)
	// A route is worth a try if it has answered trialPings of the 20 pings in trialWindow.
	trialWindow = int64(time.Second)
	trialPings  = 14
	// A congested detour slows down the transit node's own meetings, so it must carry detourGain times as much as the
	// direct route. Any change between congested routes must gain changeGain.
	detourGain, changeGain = 1.5, 1.2
	// rateGain averages what a route carries over about a second.
	rateGain = .2
)

// congestion remembers the routes that could not carry the link's traffic.
type congestion struct {
	carried     map[string]float64 // in bytes per second, by option.site
	until, hold int64
	// The current route was first and last reported as congested at these times.
	since, reportedAt int64
}

func (s *selector) isFull(site string, now int64) bool {
	return now < s.congestion.until && s.congestion.carried[site] > 0
}

// noteCongestion records what the current route carries, and starts pings if it was not known to be congested.
func (s *selector) noteCongestion(site string, rate float64, now int64) {
	c := &s.congestion
	if now >= c.until {
		if now-c.until > holdMemory {
			c.hold = 0
		}
		c.hold = min(max(2*c.hold, minFullHold), maxFullHold)
		c.carried, c.until, c.since = make(map[string]float64), now+c.hold, never
	}
	if c.since == never {
		c.since = now
		s.compareLoss(now)
	}
	if site == "" {
		rate *= detourGain
	}
	c.carried[site], c.reportedAt = rateGain*rate+(1-rateGain)*cmp.Or(c.carried[site], rate), now
}

// wider returns a route that has not been tried, if the current one is congested. If there is none, it returns the one
// that has carried the most.
func (s *selector) wider(now int64, options []option) (to Route, ok bool) {
	c := &s.congestion
	if c.since == never || now-c.reportedAt > trialWindow {
		return Route{}, false
	}
	most := changeGain * c.carried[s.current(options).site]
	for _, o := range options {
		h := s.history(o.Route, small)
		answered, _ := h.count(h.settled(now, s.rtt)-trialWindow, h.settled(now, s.rtt))
		switch {
		case answered < trialPings || o.rank() > 0 || s.dropsMore(o.Route, now):
		case c.carried[o.site] == 0:
			return o.Route, true
		case c.carried[o.site] > most && now-c.since > 2*trialWindow:
			to, ok, most = o.Route, true, c.carried[o.site]
		}
	}
	return to, ok
}
