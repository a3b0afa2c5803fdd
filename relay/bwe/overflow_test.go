package bwe

import (
	"testing"
	"time"
)

func TestBufferOverflow(t *testing.T) {
	const ms = int64(time.Millisecond)
	correlated := Loss{Fraction: .05, Overflow: true, BeforeLoss: 6 * ms, Typical: 3 * ms}
	paced := Loss{Fraction: .05, BeforeLoss: 6 * ms, Typical: 6 * ms}
	type step struct {
		after int64 // since the last decrease
		loss  Loss
		want  bool
	}
	for name, steps := range map[string][]step{
		"unknown buffer":   {{1000 * ms, paced, false}},
		"known buffer":     {{0, correlated, true}, {1000 * ms, paced, true}, {1000 * ms, paced, true}},
		"forgotten buffer": {{0, correlated, true}, {bufferMemory + 1, paced, false}},
		"thin link":        {{0, correlated, true}, {1000 * ms, paced, true}, {1000 * ms, paced, false}},
		"decreases do not help": {
			{0, correlated, true},
			{ms, paced, true},
			{ms, paced, false},
			{1000 * ms, paced, false},
		},
		"random loss afterwards": {
			{0, correlated, true}, {1000 * ms, Loss{Fraction: .05, Overflow: true, BeforeLoss: ms}, false},
		},
	} {
		var b buffer
		cutAt, rate := int64(0), 3e6
		if name == "thin link" {
			rate = 125e3
		}
		for i, s := range steps {
			now := cutAt + s.after
			s.loss.Since = now
			if got := b.overflowed(now, s.loss, 0, cutAt, rate); got != s.want {
				t.Errorf("%s: step %d: overflowed %t", name, i, got)
			}
			cutAt = now
		}
	}
}
