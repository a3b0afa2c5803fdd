package rtc

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func TestGaps(t *testing.T) {
	var g gapList
	if g.Seen(65534, 0) {
		t.Error("a first packet opens a gap")
	}
	if !g.Seen(2, 0) {
		t.Fatal("no gap over the wrap")
	}
	if due, _ := g.Due(gapWait-1, 0); len(due) != 0 {
		t.Errorf("asked at once for %v", due)
	}
	g.Seen(0, 0) // reordered, not lost
	if due, more := g.Due(gapWait, 0); !slices.Equal(due, []uint16{65535, 1}) || !more {
		t.Errorf("due %v", due)
	}
	g.Seen(65535, 0)
	now, n := int64(gapWait), 1
	for {
		now += gapRetryInterval
		due, more := g.Due(now, 0)
		n += len(due)
		if !more {
			break
		}
	}
	if n != gapTries {
		t.Errorf("asked %d times", n)
	}
}

// For any input, the list stays bounded and only requests packets that have not arrived.
func TestGapsRequestOnlyMissingPackets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var g gapList
		received := make(map[uint16]bool)
		seq, now := rapid.Uint16().Draw(t, "first"), int64(0)
		for range rapid.IntRange(1, 200).Draw(t, "packets") {
			seq += uint16(rapid.IntRange(-20, 60).Draw(t, "step"))
			now += int64(rapid.IntRange(0, 50).Draw(t, "ms")) * 1e6
			g.Seen(seq, now)
			received[seq] = true
			due, _ := g.Due(now, 0)
			for _, m := range due {
				if received[m] {
					t.Fatalf("asks for %d, which came", m)
				}
			}
			if len(g.list) > maxGaps {
				t.Fatalf("%d gaps", len(g.list))
			}
		}
	})
}

func TestGapsFollowTheRoundTrip(t *testing.T) {
	for _, tt := range []struct{ rtt, queue, want int64 }{{40e6, 0, 40e6}, {200e6, 0, 200e6}, {40e6, 150e6, 190e6}, {1e6, 0, gapRetryMin}} {
		var g gapList
		g.Seen(0, 0)
		g.Seen(3, 0)
		g.Due(gapWait, 0)
		g.Retransmitted(1, gapWait+tt.rtt)
		g.Seen(1, gapWait+tt.rtt)
		const second = 1e9
		g.Due(second, tt.queue)
		early, _ := g.Due(second+tt.want-1, tt.queue)
		if due, _ := g.Due(second+tt.want, tt.queue); len(early) != 0 || len(due) != 1 {
			t.Errorf("%+v: requests %v early and %v in time", tt, early, due)
		}
	}
}

func TestOnlyDistantPublishersSkipTheReorderingWait(t *testing.T) {
	for _, tt := range []struct{ rtt, lost, want int }{{20e6, 2, 0}, {100e6, 2, 2}, {100e6, 50, 0}} {
		g := gapList{rtt: int64(tt.rtt)}
		g.Seen(0, 0)
		g.Seen(uint16(tt.lost+1), 0)
		if got := g.Repeat(); len(got) != tt.want {
			t.Errorf("%+v: requests %v", tt, got)
		}
	}
}
