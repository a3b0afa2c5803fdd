package detour

import "time"

// Bit errors and filters hit large packets, while small pings still pass. A large ping costs as much as a video packet,
// so those are only sent after a session has lost large packets, and before traffic returns from a detour.

const (
	// A route that answers largeEvidence large pings in a row carries them, and one that misses as many filters them.
	largeEvidence = 8
	// After a check that has changed nothing, the next one waits for checkPause times its duration, or until
	// the loss has grown by worseLoss.
	checkPause, worseLoss = 2, .2
	// A route gets large pings for aliveTime after it has answered a small one.
	aliveTime = int64(time.Second)
	// filterMemory is how long a filter is remembered. It exceeds the pause between two checks.
	filterMemory = int64(30 * time.Second)
)

// sizeCheck is a period in which routes are compared with large pings.
type sizeCheck struct {
	from, until int64
	loss        float64 // the highest that was reported during it
}

var noCheck = sizeCheck{from: never, until: never}

// checkLarge starts a check, unless one has just run at about the same loss of large packets.
func (s *selector) checkLarge(loss float64, now int64) {
	switch c := &s.check; {
	case now >= c.until+checkPause*(c.until-c.from), loss > c.loss+worseLoss:
		*c = sizeCheck{now, now + lossWindow, loss}
	case now < c.until:
		c.loss = max(c.loss, loss)
	}
}

// largeResults counts the current route's large pings in the check.
func (s *selector) largeResults(now int64) (answered, missed int) {
	return s.history(s.Route, large).count(s.check.from-1, s.history(s.Route, small).answeredBy(now-reorderMargin))
}

// endNeedlessCheck ends a check that a false alarm has started.
func (s *selector) endNeedlessCheck(now int64) {
	if answered, missed := s.largeResults(now); now < s.check.until && answered >= largeEvidence && missed == 0 {
		s.check.until = now
	}
}

// wantsLarge reports whether a route is due for a large ping in the check. The alternatives get theirs once the current
// route has missed one.
func (s *selector) wantsLarge(route Route, now int64) bool {
	seeksWiderRoute := s.congestion.since != never && now < s.lossyUntil
	if seeksWiderRoute && s.dropsMore(route, now) {
		return true // its filter may have ended
	}
	if now >= s.check.until {
		return false
	}
	_, missed := s.largeResults(now)
	return route == s.Route || missed > 0
}

func (s *selector) alive(route Route, now int64) bool {
	return s.history(route, small).lastAnswered() > now-aliveTime
}

// filtered reports whether a route has stopped answering large pings, but not small ones.
func (s *selector) filtered(route Route, now int64) bool {
	big, little := s.history(route, large), s.history(route, small)
	from, to := max(big.lastAnswered(), now-filterMemory), little.answeredBy(now-reorderMargin)
	_, missed := big.count(from, to)
	answered, _ := little.count(from, to)
	return min(missed, answered) >= largeEvidence
}

// unfiltered returns a route that carries large packets, if the current one does not.
func (s *selector) unfiltered(now int64, options []option) (Route, bool) {
	if now >= s.check.until || !s.filtered(s.Route, now) {
		return Route{}, false
	}
	since := max(s.history(s.Route, large).lastAnswered(), s.check.from)
	for _, o := range options {
		if answered, _ := s.history(o.Route, large).count(since, now); answered >= largeEvidence && o.cost == 0 {
			return o.Route, true
		}
	}
	return Route{}, false
}

// dropsMore reports whether a route filters large packets that the current one carries.
func (s *selector) dropsMore(route Route, now int64) bool {
	return s.filtered(route, now) && !s.filtered(s.Route, now)
}
