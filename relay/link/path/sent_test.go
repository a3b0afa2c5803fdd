package path

import (
	"slices"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/relay/wire"
)

// A report that arrives out of order corrects the losses that were inferred from later reports.
func TestReportsOutOfOrderLoseNothing(t *testing.T) {
	g := new(Sent)
	for i := range 40 {
		g.NoteSent(1000, 0, false, int64(i)*reorderTime)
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

// Reordering is not counted as queueing, so a lane that has waited for the CPU would hide a queue on the path.
func TestLanesThatOvertakeEachOtherAreNoReordering(t *testing.T) {
	const ms = int64(time.Millisecond)
	for secondLane, want := range []int64{50 * ms, 0} {
		g := new(Sent)
		g.NoteSent(1000, 0, false, ms)
		g.NoteSent(1000, uint8(secondLane), false, ms)
		g.Report(firstSeq, 0, []wire.Arrival{{Got: true, At: ticks(80 * ms)}, {Got: true, At: ticks(30 * ms)}}, 100*ms)
		if got, _ := g.reordering.extent(100 * ms); got/ms != want/ms {
			t.Errorf("lanes 0 and %d: reordering of %v", secondLane, time.Duration(got))
		}
	}
}

// The peer's clock wraps every 38 hours, and a link may carry no media for a weekend.
func TestDelayIsUnchangedAfterIdleDays(t *testing.T) {
	g := new(Sent)
	delay := func(at time.Duration) time.Duration {
		now := int64(at)
		seq := g.NoteSent(1000, 0, false, now)
		g.Report(seq, 0, []wire.Arrival{{Got: true, At: uint32(now/wire.Tick - 40_000)}}, now)
		return time.Duration(g.samples[0].Arrived - g.samples[0].Sent)
	}
	first := delay(time.Second)
	for _, at := range []time.Duration{time.Hour, 21 * time.Hour, 85 * time.Hour} {
		if got := delay(at); got != first {
			t.Errorf("after %v, the delay changed by %v", at, got-first)
		}
	}
}

// exchange runs the report logic of both ends for 3 s, and returns how many datagrams had time to be reported. The
// path drops everything in both directions while down returns true.
func exchange(g *Sent, perMs, rttMs int, down func(ms int) bool) (sent int) {
	type report struct {
		base, late uint16
		list       []wire.Arrival
	}
	var a Arrivals
	forward, back := map[int][]uint16{}, map[int][]report{}
	for m := 1; m < 3000; m++ {
		now := int64(m) * 1e6
		for range perMs {
			if seq := g.NoteSent(FullPacket, 0, false, now); !down(m) {
				forward[m+rttMs/2] = append(forward[m+rttMs/2], seq)
			}
		}
		for _, seq := range forward[m] {
			a.Note(seq, now, now)
		}
		delete(forward, m)
		if a.Due(now) <= now {
			base, late, list := a.NextReport(now, nil)
			for part := range slices.Chunk(list, wire.MaxReport) {
				back[m+rttMs/2] = append(back[m+rttMs/2], report{base, late, part})
				base += uint16(len(part))
			}
		}
		for _, r := range back[m] {
			if !down(m) {
				g.Report(r.base, r.late, r.list, now)
			}
		}
		delete(back, m)
	}
	return perMs * (3000 - rttMs - 30)
}

func TestFastLinksLoseNoReports(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, c := range []struct{ perMs, rttMs int }{{104, 180}, {210, 180}, {210, 600}, {600, 10}} {
		g := new(Sent)
		sent := exchange(g, c.perMs, c.rttMs, func(int) bool { return false })
		if g.Lost.Load() > 0 || g.Arrived.Load() < uint64(sent) || g.RateCap() > 0 {
			t.Errorf("%+v: %d of %d arrived, %d lost, cap %v", c, g.Arrived.Load(), sent, g.Lost.Load(), g.RateCap())
		}
	}
}

// During the outage, the sequence numbers wrap.
func TestReportsResumeAfterAnOutageOfAFastLink(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	const perMs, rttMs, outageMs = 210, 180, 500
	g := new(Sent)
	sent := exchange(g, perMs, rttMs, func(m int) bool { return m >= 500 && m < 500+outageMs })
	// The reports of one round trip are lost too, and the receiver takes up to half of the sequence numbers for old.
	const maxLost = perMs*(outageMs+rttMs) + seqRange/2
	if arrived := g.Arrived.Load(); arrived < uint64(sent-maxLost) || g.RateCap() > 0 {
		t.Errorf("%d of %d arrived, cap %v", arrived, sent, g.RateCap())
	}
}
