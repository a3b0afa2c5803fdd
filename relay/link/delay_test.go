package link

import (
	"testing"
	"testing/synctest"
	"time"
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
		const ahead = int64(time.Hour) // b's clock offset
		a.delay.rtt.Store(0)
		now := int64(time.Minute)
		a.delay.handle(now+ahead-int64(30*ms), ahead+int64(10*ms), now, now)
		if a.RTT() != 40*ms {
			t.Errorf("round trip of %v with clocks that differ", a.RTT())
		}
	})
}
