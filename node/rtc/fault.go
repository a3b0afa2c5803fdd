package rtc

import (
	"sync"

	"maille/relay/track"
)

// A panic closes the peer that it happened in, and the handler receives State(Closed, fault.ErrPanic). A peer's code
// also runs on goroutines that it does not own: those of pion, of package rtpio, of its room, and of the tracks that it
// publishes or subscribes to. Each such entry point goes through Peer.do.

// do calls f, and closes the peer if f panics.
func (p *Peer) do(f func()) { _ = p.unit.Do(f) }

// locked calls f with mu held, and releases mu even if f panics. A peer that panicked needs its locks to close, and
// shared goroutines may be waiting for them.
func locked(mu *sync.Mutex, f func()) {
	mu.Lock()
	defer mu.Unlock()
	f()
}

var _ track.FallibleSink = (*Subscriber)(nil)

// Fail is called by the track after a panic in the subscriber; see track.FallibleSink.
func (s *Subscriber) Fail(err error) { s.peer.startClose(err) }
