package cast

import (
	"context"
	"sync"
	"time"

	"maille/relay/fault"
)

// playoutDelay is how long the first unit is held back before sending starts. It absorbs the varying time that clips
// take to encode.
const playoutDelay = 2500 * time.Millisecond

// playout releases the units of a program one at a time, in real time.
type playout struct {
	emit func(unit)
	done chan struct{}

	mu    sync.Mutex // guards the fields below
	units []unit
	ended bool
	wake  chan struct{} // capacity 1
}

func newPlayout(ctx context.Context, owner *fault.Unit, emit func(unit)) *playout {
	a := &playout{emit: emit, done: make(chan struct{}), wake: make(chan struct{}, 1)}
	owner.Go(nil, func() { a.run(ctx) })
	return a
}

func (a *playout) put(units []unit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.units = append(a.units, units...)
	a.signal()
}

func (a *playout) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// close waits until all units are sent or the context passed to newPlayout is done.
func (a *playout) close() {
	a.mu.Lock()
	a.ended = true
	a.signal()
	a.mu.Unlock()
	<-a.done
}

func (a *playout) next() (u unit, ok, ended bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.units) == 0 {
		return u, false, a.ended
	}
	u, a.units = a.units[0], a.units[1:]
	return u, true, false
}

func (a *playout) run(ctx context.Context) {
	defer close(a.done)
	var p pacer
	for {
		u, ok, ended := a.next()
		if ended {
			return
		}
		wait := time.Duration(0)
		if ok {
			wait = p.due(u.at, time.Now())
		}
		if !ok || wait > 0 {
			var due <-chan time.Time
			if ok {
				due = time.After(wait)
			}
			select {
			case <-due:
			case <-a.wakeChan(ok):
			case <-ctx.Done():
				return
			}
		}
		if ok {
			a.emit(u)
		}
	}
}

// wakeChan returns nil while a unit is waiting for its send time, because no new unit can be due earlier.
func (a *playout) wakeChan(ok bool) <-chan struct{} {
	if ok {
		return nil
	}
	return a.wake
}

// pacer computes when the units of a program are due. It does no I/O and reads no clock.
type pacer struct {
	started bool
	start   time.Time // wall-clock time of program time 0
}

// due returns how long a unit must wait. If a unit arrives too late, the schedule of all later units is pushed back.
func (p *pacer) due(at time.Duration, now time.Time) time.Duration {
	if !p.started {
		p.started, p.start = true, now.Add(playoutDelay-at)
	}
	wait := p.start.Add(at).Sub(now)
	if wait < -playoutDelay/2 {
		wait = max(playoutDelay, -wait) // later units may be just as late
		p.start = now.Add(wait - at)
	}
	return max(wait, 0)
}
