package rtc

import (
	"net/netip"
	"testing"
)

func TestUplinkLossCountsRepairsButNotReordering(t *testing.T) {
	var g gapList
	var got Ratio
	expect := func(after string, want Ratio, rtx bool, seqs ...uint16) {
		t.Helper()
		for _, seq := range seqs {
			got.Add(g.Count(seq, rtx))
			g.Seen(seq, 0)
		}
		if got != want {
			t.Errorf("after %s: got %+v, want %+v", after, got, want)
		}
	}
	expect("reordering and a duplicate", Ratio{0, 3}, false, 65534, 0, 65535, 65535)
	expect("a gap", Ratio{3, 7}, false, 4)
	g.Due(gapWait, 0)
	expect("a retransmission without RTX", Ratio{3, 7}, false, 1)
	expect("a retransmission with RTX", Ratio{3, 7}, true, 2)
	expect("a late original", Ratio{2, 7}, false, 3)
	expect("a restart", Ratio{2, 8}, false, 5+maxDropout)
}

func TestHeartbeatCountsOnlyItsOwnAcknowledgement(t *testing.T) {
	var h heartbeats
	old, _ := h.next(100)
	latest, _ := h.next(200)
	old[sctpHeaderSize], latest[sctpHeaderSize] = chunkHeartbeatAck, chunkHeartbeatAck
	for i, tt := range []struct {
		b    []byte
		want int64
	}{{nil, 0}, {latest[:heartbeatSize-1], 0}, {old, 0}, {latest, 50}, {latest, 0}} {
		if rtt, ok := h.acknowledged(tt.b, 250); rtt != tt.want || ok != (tt.want > 0) {
			t.Errorf("packet %d: got %d, %v, want %d", i, rtt, ok, tt.want)
		}
	}
}

func TestMinRTTBelongsToOnePath(t *testing.T) {
	home, mobile := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("198.51.100.1")
	m := pathMeter{flightAt: 100}
	expect := func(want Path) {
		t.Helper()
		if m.path != want {
			t.Errorf("got %+v, want %+v", m.path, want)
		}
	}
	m.routed(UDP, home, 130)
	expect(Path{UDP, home, 30, 30, 0})
	m.add(20, 0)
	m.routed(UDP, home, 200)
	m.add(25, 0)
	expect(Path{UDP, home, 25, 20, 2})
	m.routed(UDP, mobile, 300)
	m.add(80, 0)
	expect(Path{UDP, mobile, 80, 80, 1})
}
