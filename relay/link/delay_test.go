package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay/wire"
)

// Both nodes measure the network RTT correctly, even if their clocks differ.
func TestRTTMeasurement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		a, b := p.sessions(t)
		settle(time.Second)
		if a.RTT() != 40*ms || b.RTT() != 40*ms {
			t.Errorf("round trips of %v and %v", a.RTT(), b.RTT())
		}
	})
	s := bareSession(t)
	const ahead, arrived = int64(time.Hour), 1 // the peer's clock offset, and what bareConn finds
	m := wire.Transit{Packet: 1, Sent: arrived + ahead - int64(30*ms), Yours: ahead + int64(10*ms)}
	if err := s.delay.handle(wire.AppendTransit(nil, m), arrived, arrived); err != nil || s.RTT() != 40*ms {
		t.Errorf("round trip of %v with clocks that differ: %v", s.RTT(), err)
	}
}
