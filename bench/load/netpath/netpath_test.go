package netpath

import (
	"math"
	"testing"
	"time"
)

// carry sends 1,000-byte packets at a fixed interval, and returns the arrival time of each, or -1 if it was dropped.
func carry(p Path, packets int, interval time.Duration) []int64 {
	pipe, flow := NewPipe(p), NewFlow(1, 2)
	out := make([]int64, packets)
	for i := range out {
		at, fate := flow.Carry(pipe, int64(i)*int64(interval), 1000)
		if out[i] = at; fate != Arrives {
			out[i] = -1
		}
	}
	return out
}

func TestLossComesInBursts(t *testing.T) {
	for _, burst := range []float64{1, 5} {
		lost, bursts, before := 0, 0, false
		for _, at := range carry(Path{Loss: 0.05, Burst: burst}, 200_000, time.Millisecond) {
			if at < 0 {
				lost++
				if !before {
					bursts++
				}
			}
			before = at < 0
		}
		if share := float64(lost) / 200_000; math.Abs(share-0.05) > 0.005 {
			t.Errorf("burst %v: %.3f lost, want 0.05", burst, share)
		}
		// Even with independent losses, 1 loss in 20 directly follows another by chance.
		if mean := float64(lost) / float64(bursts); math.Abs(mean-burst) > 0.3 {
			t.Errorf("%.2f packets lost in a row, want %v", mean, burst)
		}
	}
}

// 1,000 bytes every 4 ms is 2 Mbit/s. A 1 Mbit/s path delivers every other packet, after a wait in its queue. The queue
// holds 100 ms but at least ten full-size packets, which is 120 ms here.
func TestRateDelaysAndThenDrops(t *testing.T) {
	arrived, longest := 0, int64(0)
	for i, at := range carry(Path{Delay: 10 * time.Millisecond, Rate: 1e6}, 10_000, 4*time.Millisecond) {
		if at >= 0 {
			arrived++
			longest = max(longest, at-int64(i)*4e6)
		}
	}
	if arrived < 4950 || arrived > 5050 {
		t.Errorf("%d of 10,000 packets arrived, want half", arrived)
	}
	if d := time.Duration(longest); d < 120*time.Millisecond || d > 131*time.Millisecond {
		t.Errorf("a packet took %v, want 10 ms and the queue of 120 ms", d)
	}
}

func TestJitterKeepsTheOrderAndReorderingDoesNot(t *testing.T) {
	for _, p := range []Path{{Jitter: 20 * time.Millisecond}, {Reorder: 0.05}} {
		late, last := 0, int64(0)
		for _, at := range carry(p, 10_000, time.Millisecond) {
			if at < last {
				late++
			}
			last = max(last, at)
		}
		if (late > 0) != (p.Reorder > 0) {
			t.Errorf("%+v: %d packets came after later ones", p, late)
		}
	}
}
