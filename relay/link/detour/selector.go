package detour

import (
	"math"
	"slices"
	"time"

	"maille/relay"
)

// All times are in nanoseconds.
const (
	never = math.MinInt64 / 2

	// Routes are pinged every fastInterval for the first urgentTime of a fault, and otherwise every slowInterval.
	fastInterval = int64(50 * time.Millisecond)
	slowInterval = int64(200 * time.Millisecond)
	urgentTime   = int64(2 * time.Second)

	// A route has failed when another one has answered minEvidence pings since its own last reply. A route that loses
	// packets at random gets up to maxEvidence, depending on its latest evidencePings.
	minEvidence, maxEvidence = 4, 12
	evidencePings            = 64

	// After a pause of the peer, the replies on all routes arrive together. Those of the current route get replyMargin.
	replyMargin = int64(30 * time.Millisecond)

	// Loss is compared over lossWindow, which holds 80 pings. A route that loses heavyMisses of them (22%, or about 12%
	// in each direction) yields to one that loses at most cleanLoss. Below that, repair costs less than a detour. It is
	// a count, not a share of the pings so far: 3% loss in each direction reaches 22% in one of 2,000 samples of 40
	// pings, but in under one of a million samples of 80.
	lossWindow     = int64(4 * time.Second)
	heavyMisses    = 18
	cleanLoss      = .04
	minLossSamples = 40

	// Traffic returns to a better route when that has been stable for a hold time, which doubles from minHold up to
	// maxHold each time that the direct route fails within holdMemory of a return.
	minHold    = int64(10 * time.Second)
	maxHold    = int64(2 * time.Minute)
	holdMemory = int64(5 * time.Minute)
	// A route is stable while it misses at most stableMisses pings per stableWindow, and no two in a row.
	stableWindow = int64(3 * time.Second)
	stableMisses = 2
)

// option is a route that may be used.
type option struct {
	Route
	// cost is higher for a route that fewer of the link's rooms may use. The direct route's is 0.
	cost int
}

// selector chooses the route to one peer. It does no I/O and reads no clock.
type selector struct {
	State
	histories map[Route]*history
	rtt       int64 // the session's, or 0

	silentSince int64 // when the current route became suspect; never once it has answered
	lossyUntil  int64
	lastPing    int64

	hold        int64
	returnedAt  int64
	stableSince map[Route]int64 // of the routes that are better than the current one
}

func newSelector() selector {
	return selector{
		histories: make(map[Route]*history), stableSince: make(map[Route]int64),
		silentSince: never, lossyUntil: never, lastPing: never, returnedAt: never,
	}
}

// suspect starts pings, which continue until the current route answers. It reports whether that is news.
func (s *selector) suspect(now int64) bool {
	if s.silentSince != never {
		return false
	}
	s.silentSince = now
	return true
}

// compareLoss pings all routes for long enough to compare their loss.
func (s *selector) compareLoss(now int64) { s.lossyUntil = now + lossWindow }

func (s *selector) history(r Route) *history {
	if s.histories[r] == nil {
		s.histories[r] = new(history)
	}
	return s.histories[r]
}

// answer records the reply to a ping, and reports whether it was expected.
func (s *selector) answer(nonce uint64, now int64) bool {
	for route, h := range s.histories {
		if sentAt, ok := h.answer(nonce, now); ok {
			if route == s.Route && sentAt >= s.silentSince {
				s.silentSince = never
			}
			return true
		}
	}
	return false
}

// answeredSince reports whether any route has answered a ping that was sent after the given time.
func (s *selector) answeredSince(at int64) bool {
	for _, h := range s.histories {
		if h.lastAnswered() > at {
			return true
		}
	}
	return false
}

// idle reports whether there is nothing to ping or to decide.
func (s *selector) idle(now int64) bool {
	return s.Direct() && s.silentSince == never && now >= s.lossyUntil
}

// due returns the routes to ping now, and when to call it again. The caller adds the pings to their histories. options
// is in order of preference and starts with the direct route.
func (s *selector) due(now int64, options []option) (routes []Route, next int64) {
	if s.idle(now) {
		return nil, relay.Never
	}
	interval, all := slowInterval, s.silentSince != never
	if now-s.silentSince < urgentTime || now < s.lossyUntil {
		interval, all = fastInterval, true
	}
	if now < s.lastPing+interval {
		return nil, s.lastPing + interval
	}
	s.lastPing = now
	for _, o := range options {
		if all || s.better(o, options) {
			routes = append(routes, o.Route)
		}
	}
	return routes, now + interval
}

// better reports whether traffic should return to a route although the current one works.
func (s *selector) better(o option, options []option) bool {
	i := slices.IndexFunc(options, func(c option) bool { return c.Route == s.Route })
	return o.Route != s.Route && (o.Direct() || i < 0 || o.cost < options[i].cost)
}

// decide changes the route if the replies so far justify it. Those that arrived after readUpTo may be unread.
func (s *selector) decide(now, readUpTo int64, options []option) {
	if to, ok := s.replacement(now, readUpTo, options); ok {
		s.move(to, Silent, now)
	} else if to, ok := s.cleaner(now, options); ok {
		s.move(to, Lossy, now)
	} else if to, ok := s.recovered(now, options); ok {
		s.move(to, s.Cause, now)
	}
}

func (s *selector) move(to Route, cause Cause, now int64) {
	switch {
	case to.Direct():
		s.Cause, s.returnedAt = "", now
	case !s.Direct(): // the direct route's fault is still the one to report
	case now-s.returnedAt < holdMemory:
		s.Cause, s.hold = Unstable, min(2*s.hold, maxHold)
	default:
		s.Cause, s.hold = cause, minHold
	}
	s.Route, s.silentSince, s.lossyUntil, s.rtt = to, never, never, s.history(to).rtt
	clear(s.stableSince)
}

// replacement returns a route that has kept answering since the current one stopped. All pings wait in the same
// queue of the peer, so one that is slow or paused does not cause a change.
func (s *selector) replacement(now, readUpTo int64, options []option) (Route, bool) {
	if s.silentSince == never {
		return Route{}, false
	}
	current := s.history(s.Route)
	from, to := max(current.lastAnswered(), s.silentSince-1), current.settled(readUpTo, s.rtt)
	_, earlierMisses := current.latest(evidencePings).count(from-holdMemory, from)
	needed := min(minEvidence+earlierMisses/4, maxEvidence)
	for _, o := range options {
		// A costly route needs more, so that a cheaper one has time to answer even if it is longer.
		h := s.history(o.Route)
		if answered, _ := h.count(from, min(to, h.answeredBy(now-replyMargin))); answered >= needed+2*o.cost {
			return o.Route, true
		}
	}
	return Route{}, false
}

// cleaner returns a route that is almost free of loss, if the current one loses heavily.
func (s *selector) cleaner(now int64, options []option) (Route, bool) {
	current := s.history(s.Route)
	// A ping only counts as lost once a later one has been answered. Until then, the peer may just be paused.
	known := current.answeredBy(now - replyMargin)
	for _, o := range options {
		// Both routes are judged over the same period, so that an outage of both favours neither.
		h := s.history(o.Route)
		to := min(current.settled(now, s.rtt), h.settled(now, s.rtt))
		if _, missed := current.count(to-lossWindow, min(to, known)); missed < heavyMisses {
			continue
		}
		answered, missed := h.count(to-lossWindow, to)
		sent := answered + missed
		// Every room is still heard on a lossy route, so none is given up for a clean one.
		if sent >= minLossSamples && float64(missed) <= cleanLoss*float64(sent) && o.cost == 0 {
			return o.Route, true
		}
	}
	return Route{}, false
}

// recovered returns a better route that has been stable for the hold time.
func (s *selector) recovered(now int64, options []option) (Route, bool) {
	for _, o := range options {
		if !s.better(o, options) {
			continue
		}
		h := s.history(o.Route)
		to := h.settled(now, s.rtt)
		_, missed := h.count(to-stableWindow, to)
		since, stable := s.stableSince[o.Route]
		switch {
		case to-h.lastAnswered() >= 2*slowInterval || missed > stableMisses:
			delete(s.stableSince, o.Route)
		case !stable:
			s.stableSince[o.Route] = now
		case now-since >= s.hold || !o.Direct():
			return o.Route, true
		}
	}
	return Route{}, false
}
