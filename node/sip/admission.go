package sip

import (
	"errors"
	"fmt"
	"runtime"

	"maille/node/config"
	"maille/node/limits/overload"
)

const (
	// callsPerCore is how many silent calls one core can run (0.4% of an EPYC core each). Speech costs more, and
	// overload.Gate refuses calls when it has used up the CPU.
	callsPerCore = 250
	// maxCalls caps the limit that is derived from the number of cores, and with it the sockets and goroutines.
	maxCalls = 2000
	// minNumberCalls is how many calls from one number can wait at the PIN prompt on even the smallest node, because
	// all phones of an office often share a number.
	minNumberCalls = 16
)

// callLimit returns the maximum number of concurrent calls. It never exceeds the number of media ports, so a share of
// the limit is also a share of the ports.
func callLimit(c config.Config) int {
	limit := int(c.Capacity.Calls)
	if limit == 0 {
		limit = min(callsPerCore*runtime.GOMAXPROCS(0), maxCalls)
	}
	if first, last, err := c.SIP.MediaRange(); err == nil {
		limit = min(limit, (last-first-first%2+2)/2)
	}
	return limit
}

// occupancy counts a node's calls from the point of view of a new call.
type occupancy struct {
	calls, ofTrunk int
	// These count only the callers who have not joined a meeting yet. Anyone who knows the phone number can be one.
	waiting, waitingOfTrunk, waitingOfNumber int
	otherTrunks                              bool // whether other trunks exist
}

// admit returns the reason to refuse a new call, or nil. waits is true if the caller will be asked for a PIN. Each group
// of calls leaves a part of the limit to the others.
func (o occupancy) admit(limit int, waits bool) error {
	switch {
	case o.calls >= limit:
		return fmt.Errorf("the node has reached its limit of %d calls; see capacity.calls and sip.media_ports", limit)
	case o.otherTrunks && o.ofTrunk >= limit-limit/4:
		return errors.New("the trunk has used its share of the node's calls; see capacity.calls")
	case !waits:
	case o.waiting >= limit-limit/4, o.otherTrunks && o.waitingOfTrunk >= limit-limit/2:
		return errors.New("too many callers are waiting at the PIN prompt; see capacity.calls")
	case o.waitingOfNumber >= max(limit/4, minNumberCalls):
		return errNumberLimit
	}
	return nil
}

// arrival describes a call that asks to be admitted.
type arrival struct {
	caller
	waits bool // the caller will be asked for a PIN
	// transferred is true if the caller comes from another node. They are already in a meeting, so overload does not
	// refuse them.
	transferred bool
}

var (
	errNotAccepting = errors.New("the node is starting, draining or shutting down")
	errNumberLimit  = errors.New("too many calls from one number are waiting at the PIN prompt; see capacity.calls")
)

// accepting reports whether the node has room for another call.
func (s *Service) accepting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.servingLocked() && len(s.calls) < s.callLimit && !overload.Join.RefusedAt(s.deps.Overload.Level())
}

func (s *Service) servingLocked() bool { return s.started && !s.draining && s.ctx.Err() == nil }

// admit returns the reason to refuse a new call, or nil. It runs before the call opens a port, and reserves nothing.
func (s *Service) admit(a arrival) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.admitLocked(a); err != nil || a.transferred {
		return err
	}
	return s.deps.Overload.Admit(overload.Join)
}

func (s *Service) admitLocked(a arrival) error {
	if !s.servingLocked() {
		return errNotAccepting
	}
	o := occupancy{calls: len(s.calls), otherTrunks: s.trunkCount > 1 || a.trunk == "" && s.trunkCount > 0} // inline trunks have no ID, and count as one
	for _, c := range s.calls {
		sameTrunk := c.caller.trunk == a.trunk
		if sameTrunk {
			o.ofTrunk++
		}
		if !c.waiting.Load() {
			continue
		}
		o.waiting++
		if sameTrunk {
			o.waitingOfTrunk++
		}
		if sameTrunk && c.caller.calling == a.calling {
			o.waitingOfNumber++
		}
	}
	return o.admit(s.callLimit, a.waits)
}

// add registers a call, or returns the reason to refuse it. The caller must call remove when the call has ended.
func (s *Service) add(c *call, a arrival) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.admitLocked(a); err != nil {
		return err
	}
	c.waiting.Store(a.waits)
	s.calls[c.dialog.id] = c
	s.deps.Events.SetCallAddress(c.caller.id, c.caller.address)
	s.done.Add(1)
	return nil
}

func (s *Service) remove(c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calls, c.dialog.id)
	s.deps.Events.ForgetCall(c.caller.id)
	close(s.ended)
	s.ended = make(chan struct{})
	s.done.Done()
}
