package rtc

import (
	"slices"
	"sync"
	"time"

	"maille/node/limits/machinesize"
	"maille/node/limits/rejection"
	"maille/relay/fault"
)

const (
	// handshakeLimit is how many clients may be between their join and the end of their DTLS handshake before new ones
	// wait. A meeting of 150 participants can start in one burst without waiting.
	handshakeLimit = 160
	// handshakeHoldTimeout is how long an unfinished handshake counts against the limit. A handshake takes about six
	// round trips. One that takes longer is waiting for its client and uses no CPU, so clients that never finish cannot
	// keep the slots: at least 80 clients are admitted per second.
	handshakeHoldTimeout = 2 * time.Second
	// handshakeWaitTimeout is how long a new client waits for a slot. WHIP clients give up after 8 s.
	handshakeWaitTimeout = 5 * time.Second
)

// admission limits concurrent handshakes, so that a join storm does not take the CPU from running meetings. Waiting
// clients are admitted in order of arrival. Their number is limited by the node's limits on sessions.
type admission struct {
	refused *rejection.Counts
	closed  chan struct{} // closed with the engine

	mu      sync.Mutex // guards the fields below
	active  int        // exceeds handshakeLimit while many sessions resume
	waiting []chan struct{}
}

// enter waits for a slot, and returns an idempotent function that frees it. A resumed session gets a slot immediately,
// even beyond the limit. The error is ErrBusy or ErrClosed.
func (a *admission) enter(unit *fault.Unit, resumed bool) (leave func(), err error) {
	if admitted := a.enqueue(resumed); admitted != nil {
		a.refused.Add(rejection.Backlog)
		select {
		case <-admitted:
		case <-a.closed:
			return nil, ErrClosed
		case <-time.After(handshakeWaitTimeout):
			if a.dequeue(admitted) {
				a.refused.Add(rejection.Session)
				return nil, ErrBusy
			}
		}
	}
	release := sync.OnceFunc(a.release)
	timer := unit.AfterFunc(handshakeHoldTimeout, release)
	return func() { timer.Stop(); release() }, nil
}

// enqueue takes a slot and returns nil, or returns a channel that is closed when the caller has been given a slot.
func (a *admission) enqueue(resumed bool) chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if resumed || a.active < machinesize.Scale(handshakeLimit) {
		a.active++
		return nil
	}
	admitted := make(chan struct{})
	a.waiting = append(a.waiting, admitted)
	return admitted
}

// dequeue stops waiting. It returns false if the caller has been given a slot in the meantime.
func (a *admission) dequeue(admitted chan struct{}) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.Index(a.waiting, admitted)
	if i >= 0 {
		a.waiting = slices.Delete(a.waiting, i, i+1)
	}
	return i >= 0
}

func (a *admission) release() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.active > machinesize.Scale(handshakeLimit) || len(a.waiting) == 0 {
		a.active--
		return
	}
	close(a.waiting[0])
	a.waiting = a.waiting[1:]
}
