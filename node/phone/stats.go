package phone

import "sync/atomic"

// outcome is what became of a call or a code.
type outcome uint8

const (
	joined         outcome = iota // got into a meeting
	left                          // ended before that
	unacknowledged                // the other side fell silent after the answer
	malformed                     // an INVITE that is none, or without sound that this node can play
	unknownTrunk                  // from an address or to a number of no trunk
	wrongPassword                 // of a trunk
	busy                          // the node takes no more calls
	unknownCode                   // a code that fits no meeting, or one that has not begun
	blockedCode                   // too many of those before, so it was not checked
	calledOut                     // this node called, and somebody answered
	unanswered                    // this node called, and nobody answered
	outcomes
)

// names are label values of a metric, so they stay as they are.
var names = [outcomes]string{
	"joined", "left", "unacknowledged", "malformed", "unknown_trunk", "wrong_password", "busy", "unknown_code", "blocked_code",
	"answered", "unanswered",
}

type counts [outcomes]atomic.Uint64

func (c *counts) add(o outcome) { c[o].Add(1) }

// Stats are the numbers of a node's phone calls.
type Stats struct {
	Calls int // that there are
	// Outcomes counts calls and codes by what became of them.
	Outcomes map[string]uint64
}

func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := Stats{Calls: len(s.calls), Outcomes: make(map[string]uint64, outcomes)}
	for i, name := range names {
		out.Outcomes[name] = s.counts[i].Load()
	}
	return out
}
