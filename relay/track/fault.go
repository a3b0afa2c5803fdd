package track

import (
	"maille/relay"
	"maille/relay/fault"
)

// FallibleSink is a sink whose owner must learn that the sink panicked. The track closes any other sink that panics, as
// if the track had ended.
type FallibleSink interface {
	// Fail is called once, instead of Close, after the sink has been detached. It must not block.
	Fail(error)
}

// isolation recovers the panics of a track's sinks.
type isolation struct {
	monitor *fault.Monitor
	unit    *fault.Unit
}

// SetMonitor makes the track recover a panic in a sink: that sink is detached, and the other sinks receive the packet.
// Without a monitor, the panic reaches the goroutine that pushed. The track's source calls it before the first packet.
func (t *Track) SetMonitor(m *fault.Monitor) {
	t.isolation.Store(&isolation{m, m.Unit(fault.Session, nil, "track", t.id)})
}

// Monitor returns the monitor set by SetMonitor, or nil.
func (t *Track) Monitor() *fault.Monitor { return t.isolation.Load().monitor }

// each calls f for every tap, and fails the taps for which it panics.
func (t *Track) each(taps []*Tap, f func(*Tap)) {
	for _, tap := range taps {
		if err := t.isolation.Load().unit.Do(func() { f(tap) }); err != nil {
			tap.fail(err)
		}
	}
}

// push pushes p to those of the sinks that receive its layer. It is each for the packet path: it prepares for a panic
// once per packet rather than once per sink. It returns the number of those sinks.
func (t *Track) push(taps []*Tap, p *relay.Packet) (sinks int) {
	for layer := layerOf(p); len(taps) > 0; {
		current := 0
		err := t.isolation.Load().unit.Do(func() {
			for i, tap := range taps {
				if tap.gets.Load()&layer != 0 {
					current, sinks = i, sinks+1
					tap.sink.Push(p)
				}
			}
		})
		if err == nil {
			break
		}
		taps[current].fail(err)
		taps = taps[current+1:]
	}
	return sinks
}

// fail detaches a sink that panicked and notifies it.
func (tap *Tap) fail(err error) {
	if tap.failed.Swap(true) {
		return
	}
	tap.Detach()
	_ = tap.track.isolation.Load().unit.Do(func() {
		if sink, ok := tap.sink.(FallibleSink); ok {
			sink.Fail(err)
		} else {
			tap.sink.Close()
		}
	})
}
