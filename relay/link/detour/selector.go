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
	// A large ping can arrive reorderMargin after the small one that was sent with it.
	reorderMargin = int64(120 * time.Millisecond)

	// Loss is compared over lossWindow, which holds 80 pings. A route that loses heavyMisses of them (22%, or about 12%
	// in each direction) yields to one that loses cleanerFactor times less. Below that, repair costs less than a
	// detour. It is a count, not a share of the pings so far: 3% loss in each direction reaches 22% in one of 2,000
	// samples of 40 pings, but in under one of a million samples of 80.
	lossWindow     = int64(4 * time.Second)
	heavyMisses    = 18
	cleanerFactor  = 5
	minLossSamples = 40
	// Routes that miss at most chanceMisses count as equally clean, so that one lost ping does not override the order
	// of preference.
	chanceMisses = 1

	// Traffic returns to a better route when that has been stable for a hold time, which doubles from minHold up to
	// maxHold each time that the direct route fails within holdMemory of a return.
	minHold    = int64(10 * time.Second)
	maxHold    = int64(2 * time.Minute)
	holdMemory = int64(5 * time.Minute)
	// A route is stable while it misses at most stableMisses pings per stableWindow, and no two in a row.
	stableWindow = int64(3 * time.Second)
	stableMisses = 2
)

// selector chooses the route to one peer. It does no I/O and reads no clock.
type selector struct {
	State
	histories map[probe]*history
	rtt       int64 // the session's, or 0

	silentSince              int64 // when the current route became suspect; never once it has answered
	lossyUntil               int64
	lastPing, lastComparison int64
	check                    sizeCheck
	congestion               congestion

	hold        int64
	returnedAt  int64
	stableSince map[Route]int64 // of the routes that are better than the current one
}

func newSelector() selector {
	return selector{
		histories: make(map[probe]*history), stableSince: make(map[Route]int64),
		silentSince: never, lossyUntil: never, lastPing: never, returnedAt: never, lastComparison: never,
		check: noCheck, congestion: congestion{until: never, since: never},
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

func (s *selector) history(route Route, size size) *history {
	kind := probe{route, size}
	if s.histories[kind] == nil {
		s.histories[kind] = new(history)
	}
	return s.histories[kind]
}

func (s *selector) forget(route Route) {
	delete(s.histories, probe{route, small})
	delete(s.histories, probe{route, large})
}

// answer records the reply to a ping, and reports whether it was expected.
func (s *selector) answer(nonce uint64, now int64) bool {
	for kind, h := range s.histories {
		if sentAt, ok := h.answer(nonce, now); ok {
			if kind.Route == s.Route && sentAt >= s.silentSince {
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
	return s.Direct() && s.silentSince == never && !s.urgent(now)
}

func (s *selector) urgent(now int64) bool {
	return now-s.silentSince < urgentTime || now < s.lossyUntil || now < s.check.until
}

// nextPing returns when pings are due.
func (s *selector) nextPing(now int64) int64 {
	switch {
	case s.idle(now):
		return relay.Never
	case s.urgent(now):
		return s.lastPing + fastInterval
	}
	return s.lastPing + slowInterval
}

// due returns the pings to send now, which the caller adds to their histories. options is in order of preference and
// starts with the direct route.
func (s *selector) due(now int64, options []option) (pings []probe) {
	if now < s.nextPing(now) {
		return nil
	}
	s.lastPing = now
	s.endNeedlessCheck(now)
	// A route to return to is compared with the current one.
	comparing := now-s.lastComparison >= slowInterval &&
		slices.ContainsFunc(options, func(o option) bool { return s.better(o, options, now) && s.alive(o.Route, now) })
	if comparing {
		s.lastComparison = now
	}
	for _, o := range options {
		better := s.better(o, options, now)
		compared := comparing && (better || o.Route == s.Route)
		if better || compared || s.silentSince != never || s.urgent(now) {
			pings = append(pings, probe{o.Route, small})
		}
		if (compared || s.wantsLarge(o.Route, now)) && s.alive(o.Route, now) {
			pings = append(pings, probe{o.Route, large})
		}
	}
	return pings
}

// current returns the option that is in use. It has the highest cost if its transit node has left the cluster.
func (s *selector) current(options []option) option {
	if i := slices.IndexFunc(options, func(o option) bool { return o.Route == s.Route }); i >= 0 {
		return options[i]
	}
	return option{Route: s.Route, cost: math.MaxInt8}
}

// better reports whether traffic should return to a route although the current one works.
func (s *selector) better(o option, options []option, now int64) bool {
	if o.rank() < s.current(options).rank() {
		return true
	}
	return o.Direct() && !s.Direct() && !s.isFull(o.site, now)
}

// decide changes the route if the replies so far justify it. Those that arrived after readUpTo may be unread.
func (s *selector) decide(now, readUpTo int64, options []option) {
	if to, ok := s.replacement(now, readUpTo, options); ok {
		s.move(to, Silent, now)
	} else if to, ok := s.unfiltered(now, options); ok {
		s.move(to, Lossy, now)
	} else if to, ok := s.cleaner(now, options, small); ok {
		s.move(to, Lossy, now)
	} else if to, ok := s.cleaner(now, options, large); ok {
		s.move(to, Lossy, now)
	} else if to, ok := s.wider(now, options); ok {
		s.move(to, Congested, now)
	} else if to, ok := s.recovered(now, options); ok {
		s.move(to, s.Cause, now)
	}
}

func (s *selector) move(to Route, cause Cause, now int64) {
	switch {
	case to.Direct():
		s.Cause, s.returnedAt = "", now
	case !s.Direct(): // the direct route's fault is still the one to report
	case now-s.returnedAt < holdMemory && cause != Congested:
		s.Cause, s.hold = Unstable, min(2*s.hold, maxHold)
	default:
		s.Cause, s.hold = cause, minHold
	}
	s.Route, s.silentSince, s.lossyUntil, s.rtt = to, never, never, s.history(to, small).rtt
	s.check, s.congestion.since = noCheck, never
	clear(s.stableSince)
}

// replacement returns a route that has kept answering since the current one stopped. All pings wait in the same
// queue of the peer, so one that is slow or paused does not cause a change.
func (s *selector) replacement(now, readUpTo int64, options []option) (Route, bool) {
	if s.silentSince == never {
		return Route{}, false
	}
	current := s.history(s.Route, small)
	from, to := max(current.lastAnswered(), s.silentSince-1), current.settled(readUpTo, s.rtt)
	_, earlierMisses := current.latest(evidencePings).count(from-holdMemory, from)
	needed := min(minEvidence+earlierMisses/4, maxEvidence)
	for _, o := range options {
		// A costly route needs more, so that a cheaper one has time to answer even if it is longer.
		h := s.history(o.Route, small)
		if answered, _ := h.count(from, min(to, h.answeredBy(now-replyMargin))); answered >= needed+o.rank() {
			return o.Route, true
		}
	}
	return Route{}, false
}

// cleaner returns a route that loses far fewer pings of a size, if the current one loses heavily. Among several, it
// takes the one with the fewest misses, because a route that is as lossy as the current one can qualify by chance.
func (s *selector) cleaner(now int64, options []option, size size) (cleanest Route, ok bool) {
	fewest := math.MaxInt
	current := s.history(s.Route, size)
	// A ping only counts as lost once a later one has been answered. Until then, the peer may just be paused.
	known := current.answeredBy(now - replyMargin)
	for _, o := range options {
		// Both routes are judged over the same period, so that an outage of both favours neither.
		h := s.history(o.Route, size)
		to := min(current.settled(now, s.rtt), h.settled(now, s.rtt))
		answered, missed := current.count(to-lossWindow, min(to, known))
		// Every room is still heard on a lossy route, so none is given up for a clean one.
		if missed < heavyMisses || o.cost > 0 || s.dropsMore(o.Route, now) {
			continue
		}
		if o.Via != "" && s.isFull(o.site, now) {
			continue // its pings pass only while it has no traffic
		}
		acceptable := share(missed, answered) / cleanerFactor
		answered, missed = h.count(to-lossWindow, to)
		qualifies := answered+missed >= minLossSamples && share(missed, answered) <= acceptable
		if misses := max(missed, chanceMisses); qualifies && misses < fewest {
			cleanest, ok, fewest = o.Route, true, misses
		}
	}
	return cleanest, ok
}

// recovered returns a better route that has been stable for the hold time.
func (s *selector) recovered(now int64, options []option) (Route, bool) {
	for _, o := range options {
		since, wasStable := s.stableSince[o.Route]
		switch {
		case !s.better(o, options, now) || !s.stable(o.Route, now):
			delete(s.stableSince, o.Route)
		case !wasStable:
			s.stableSince[o.Route] = now
		case now-since >= s.hold || !o.Direct() && o.cost < s.current(options).cost: // rooms are waiting for the latter
			return o.Route, true
		}
	}
	return Route{}, false
}

// stable reports whether a route answers small pings, and large ones about as well as the current route.
func (s *selector) stable(route Route, now int64) bool {
	h := s.history(route, small)
	to := h.settled(now, s.rtt)
	misses := func(route Route, size size) int {
		_, missed := s.history(route, size).count(to-stableWindow, to)
		return missed
	}
	return to-h.lastAnswered() < 2*slowInterval && misses(route, small) <= stableMisses &&
		misses(route, large) <= misses(s.Route, large)+stableMisses
}
