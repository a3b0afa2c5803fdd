package path

import (
	"slices"
	"testing"
	"time"

	"maille/relay/wire"
)

// A report that arrives out of order corrects the losses that were inferred from later reports.
func TestReportsOutOfOrderLoseNothing(t *testing.T) {
	g := new(Sent)
	for i := range 40 {
		g.NoteSent(1000, false, int64(i)*1e6)
	}
	report := func(from, to uint16) {
		g.Report(firstSeq+from, 0, slices.Repeat([]wire.Arrival{{Got: true, At: 1}}, int(to-from)), 1e9)
	}
	report(0, 10)
	report(30, 40)
	if g.Lost.Load() != 20 {
		t.Fatalf("%d lost, want the 20 that were not reported", g.Lost.Load())
	}
	report(10, 30)
	report(10, 30)
	if g.Lost.Load() != 0 || g.Arrived.Load() != 40 {
		t.Errorf("%d lost, %d arrived", g.Lost.Load(), g.Arrived.Load())
	}
}

// The peer's clock wraps every 38 hours, and a link may carry no media for a weekend.
func TestDelayIsUnchangedAfterIdleDays(t *testing.T) {
	g := new(Sent)
	delay := func(at time.Duration) time.Duration {
		now := int64(at)
		g.Report(g.NoteSent(1000, false, now), 0, []wire.Arrival{{Got: true, At: uint32(now/wire.Tick - 40_000)}}, now)
		return time.Duration(g.samples[0].Arrived - g.samples[0].Sent)
	}
	first := delay(time.Second)
	for _, at := range []time.Duration{time.Hour, 21 * time.Hour, 85 * time.Hour} {
		if got := delay(at); got != first {
			t.Errorf("after %v, the delay changed by %v", at, got-first)
		}
	}
}
