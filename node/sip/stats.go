package sip

import (
	"sync/atomic"

	"maille/node/sip/register"
)

// outcome is the result of a call or of a PIN entry.
type outcome uint8

const (
	joined           outcome = iota // the caller joined a meeting
	left                            // the call ended before the caller joined
	unacknowledged                  // the remote party never acknowledged the answer
	malformed                       // invalid INVITE, or no supported audio
	unknownTrunk                    // no trunk matches the source address and called number
	wrongPassword                   // wrong trunk password
	busy                            // the node is not accepting calls, or has no free media port
	unknownPIN                      // the PIN matches no meeting, or the meeting has not started
	blockedPIN                      // the PIN was not checked because of too many unknown PINs
	outboundAnswered                // an outbound call was answered
	unanswered                      // an outbound call was not answered
	hookAccepted                    // the PIN hook reported that it has created a rule
	hookRejected                    // the PIN hook has no meeting for the PIN
	hookFailed                      // a request to the PIN hook got no response, or an unexpected one
	hookDelayed                     // a request to the PIN hook had to wait for the rate limit
	forwarded                       // the caller was connected to the upstream
	numOutcomes
)

// outcomeLabels are metric label values and must not change.
var outcomeLabels = [numOutcomes]string{
	"joined", "left", "unacknowledged", "malformed", "unknown_trunk", "wrong_password", "busy", "unknown_code", "blocked_code",
	"answered", "unanswered", "hook_accepted", "hook_rejected", "hook_failed", "hook_delayed", "forwarded",
}

type counts [numOutcomes]atomic.Uint64

func (c *counts) add(o outcome) { c[o].Add(1) }

// Stats holds a node's phone call statistics.
type Stats struct {
	Calls int // number of active calls
	// Outcomes counts calls and PIN entries by result.
	Outcomes map[string]uint64
	// Failures counts the calls that have failed for a cause that an operator has to fix.
	Failures [numFailures]uint64
	// Lines holds the state of the trunks that need REGISTER, by name.
	Lines map[string]register.Status
}

// Stats returns the current statistics. They are all zero on a node without SIP ports.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := Stats{Calls: len(s.calls), Outcomes: make(map[string]uint64, numOutcomes), Lines: make(map[string]register.Status)}
	for _, l := range s.lines {
		out.Lines[l.trunk.Name] = l.Status()
	}
	for i, name := range outcomeLabels {
		out.Outcomes[name] = s.counts[i].Load()
	}
	for i := range out.Failures {
		out.Failures[i] = s.failures[i].Load()
	}
	return out
}
