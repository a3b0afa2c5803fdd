package link

import (
	"sync"

	"maille/relay/fault"
	"maille/relay/track"
)

// do calls f, and ends the session if f panics. It is for the session's code that runs on another unit's goroutine.
func (s *Session) do(f func()) { _ = s.unit.Do(f) }

// callHandler runs a Handler call that concerns one room or feature. A panic in it leaves the session up, because the
// session also carries all other rooms.
func (s *Session) callHandler(f func()) error { return s.handlerUnit.Do(f) }

func (s *Session) initUnits(m *fault.Monitor) {
	s.unit = m.Unit(fault.Link, s.end, "peer", s.peer)
	s.handlerUnit = m.Unit(fault.Service, nil, "peer", s.peer)
}

// locked calls f with mu held, and releases mu even if f panics. The session needs its locks to end, and the goroutines
// of its tracks may be waiting for them.
func locked(mu *sync.Mutex, f func()) {
	mu.Lock()
	defer mu.Unlock()
	f()
}

var _ track.FallibleSink = (*outStream)(nil)

// Fail implements track.FallibleSink. It ends the session, because the send queue is shared by all streams and may be
// inconsistent.
func (o *outStream) Fail(err error) { o.s.end(err) }
