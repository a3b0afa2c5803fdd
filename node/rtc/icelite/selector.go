package icelite

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/pion/stun/v4"
)

const (
	// reorderWindow is how far packets on one path may lag behind those on another. A path counts as busy for this long
	// after each packet, and a path that was just abandoned is not selected again within it.
	reorderWindow = int64(500 * time.Millisecond)
	// silenceTimeout is how long a path that the client uses can be silent. Consent checks are at most 6 s apart (RFC 7675
	// section 5.1).
	silenceTimeout = int64(7 * time.Second)
	// settleTime is how long a client takes to check its candidates. Until then, a new address is another candidate
	// rather than a NAT rebinding.
	settleTime = int64(time.Second)
	// maxPairs limits the paths whose history is kept. The one that has been silent for longest is forgotten first.
	maxPairs = 32
	// never is the time of an event that has not happened. Subtracting it from a time does not overflow.
	never = math.MinInt64 / 2
)

// check is the part of an authenticated connectivity check that affects path selection.
type check struct {
	id        [stun.TransactionIDSize]byte
	priority  uint32 // of the client's candidate
	nominates bool
}

// pair is the history of one path.
type pair struct {
	Path
	priority    uint32
	nomination  [stun.TransactionIDSize]byte // of the latest check that nominated the path
	heardAt     int64                        // latest check or traffic
	usedAt      int64                        // latest traffic
	nominatedAt int64
	leftAt      int64 // when another path replaced it, if it had carried traffic
}

// chosenAt returns when the client last showed that it wants to use the path.
func (p *pair) chosenAt() int64 { return max(p.usedAt, p.nominatedAt) }

func (p *pair) busy(now int64) bool { return now-p.usedAt < reorderWindow }

// preference orders the kinds of paths as clients do. A check's priority does not reveal the kind, because it always has
// the type preference of a peer-reflexive candidate (RFC 8445 section 7.1.1).
func (p Path) preference() int {
	switch {
	case p.Relayed:
		return 0
	case p.TCP != nil:
		return 1
	}
	return 2
}

func (p *pair) outranks(o *pair) bool {
	return cmp.Or(cmp.Compare(p.preference(), o.preference()), cmp.Compare(p.priority, o.priority)) > 0
}

// selector chooses the path to send on. It does no I/O and reads no clock. The zero value has no paths.
//
// It follows the client's authenticated traffic, because a client only sends on a path that works in both directions.
// Checks decide while there is no traffic. They are weaker evidence: Chromium nominates its current path in every check
// and also checks its backup paths, whereas Firefox nominates every path once and then checks only the one that it uses.
type selector struct {
	pairs    []*pair
	selected *pair // nil if the next path to be heard from is selected
	started  int64 // time of the first check
}

// used records authenticated traffic on a path.
func (s *selector) used(on Path, now int64) {
	p, current := s.pair(on, now), s.selected
	if current == nil || !current.busy(now) || p.outranks(current) {
		s.moveTo(p, now)
	}
	p.heardAt, p.usedAt = max(p.heardAt, now), max(p.usedAt, now)
}

// checked records a check on a path.
func (s *selector) checked(on Path, c check, now int64) {
	p := s.pair(on, now)
	p.priority = c.priority
	if s.checkSelects(p, c, now) {
		s.moveTo(p, now)
	}
	if p.heardAt = now; c.nominates {
		p.nominatedAt, p.nomination = now, c.id
	}
}

// checkSelects reports whether a check, which is not yet in p's history, is a reason to select p.
func (s *selector) checkSelects(p *pair, c check, now int64) bool {
	switch current := s.selected; {
	case current == nil || now-current.heardAt > silenceTimeout || s.rebound(p, now):
		return true
	case current.busy(now):
		return false
	case current.chosenAt() == never: // the selection is only a guess
		return c.nominates || p.outranks(current) || p.chosenAt() != never && p.preference() == current.preference()
	default:
		// The highest priority wins among nominated paths (RFC 8445 section 8.1.1), unless the client keeps nominating
		// another one. A retransmission is not a new nomination.
		return c.nominates && (p.outranks(current) || p.nominatedAt > current.chosenAt() && p.nomination != c.id)
	}
}

// rebound reports whether p appears to be the selected path after a NAT has changed its mapping. The priority identifies
// the client's candidate. A client may use another priority for consent checks, so the IP address is a second clue.
func (s *selector) rebound(p *pair, now int64) bool {
	current := s.selected
	if now-s.started < settleTime || p.Local != current.Local || p.preference() != current.preference() {
		return false
	}
	if p.priority == current.priority {
		return now-p.heardAt > silenceTimeout
	}
	return p.heardAt == never && p.Remote.Addr() == current.Remote.Addr() && !current.busy(now)
}

// moveTo selects p, unless the packet that suggests it may have been sent before the client left p.
func (s *selector) moveTo(p *pair, now int64) {
	switch current := s.selected; {
	case current == nil:
	case current == p || now-p.leftAt < reorderWindow:
		return
	case current.usedAt != never:
		current.leftAt = now
	}
	s.selected = p
}

// pair returns the history of a path, and starts one if necessary.
func (s *selector) pair(on Path, now int64) *pair {
	if s.selected != nil && s.selected.Path == on {
		return s.selected
	}
	var oldest *pair
	for _, p := range s.pairs {
		if p.Path == on {
			return p
		}
		if p != s.selected && (oldest == nil || p.heardAt < oldest.heardAt) {
			oldest = p
		}
	}
	if len(s.pairs) == 0 {
		s.started = now
	}
	p := oldest
	if len(s.pairs) < maxPairs {
		p = new(pair)
		s.pairs = append(s.pairs, p)
	}
	*p = pair{Path: on, heardAt: never, usedAt: never, nominatedAt: never, leftAt: never}
	return p
}

// closed forgets the path of a TCP connection.
func (s *selector) closed(c *Conn) {
	s.pairs = slices.DeleteFunc(s.pairs, func(p *pair) bool { return p.TCP == c })
	if s.selected != nil && s.selected.TCP == c {
		s.selected = nil
	}
}
