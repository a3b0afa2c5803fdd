package link

import (
	"slices"
	"sync"
	"time"

	"maille/relay/wire"
)

// peerClock compares the peer's wall clock with this node's. Each node sends its time with its first probes, and then
// with its stream statistics.
type peerClock struct {
	mu      sync.Mutex // guards samples
	samples []time.Duration
}

// clockSamples is how many measurements are kept. A delay only makes the peer's clock seem slower, so the highest one
// is the most accurate.
const clockSamples = 3

func (s *Session) sendTime() {
	s.lanes.control.trySend(wire.AppendTime(newDatagram(), s.endpoint.cfg.Now().UnixMicro()))
}

// handleTime processes the peer's time. waited is how long ago the kernel received it.
func (s *Session) handleTime(b []byte, waited time.Duration) error {
	micros, err := wire.ParseTime(b)
	if err != nil {
		return err
	}
	sent := s.endpoint.cfg.Now().Add(-waited - s.RTT()/2)
	c := &s.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	c.samples = append(c.samples[max(len(c.samples)+1-clockSamples, 0):], time.UnixMicro(micros).Sub(sent))
	return nil
}

// ClockOffset returns how far the peer's wall clock is ahead of this node's. It is unknown until the peer's time
// has arrived.
func (s *Session) ClockOffset() (offset time.Duration, known bool) {
	c := &s.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) == 0 {
		return 0, false
	}
	return slices.Max(c.samples), true
}
