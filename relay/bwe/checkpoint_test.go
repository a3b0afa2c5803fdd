package bwe

import (
	"testing"
	"time"
)

func TestCheckpointUndoesOwnOverload(t *testing.T) {
	for _, overloaded := range []bool{true, false} {
		c := newViewer()
		var checkpoint Checkpoint
		run := func(d time.Duration, overloaded bool) float64 {
			const tick = 250 * time.Millisecond
			for range d / tick {
				c.run(tick)
				checkpoint.Tick(c.s, c.now, overloaded)
			}
			return c.s.Budget(c.now)
		}
		before := run(3*time.Second, false)
		c.rate = .4 * mbit
		run(750*time.Millisecond, false) // the node has not noticed yet
		if during := run(6*time.Second, overloaded); during > before/2 {
			t.Fatalf("the estimate did not follow the congestion: %.0f of %.0f", during, before)
		}
		c.rate = 20 * mbit
		if after := run(250*time.Millisecond, false); after >= .95*before != overloaded {
			t.Errorf("overloaded %v: the estimate is %.0f of %.0f", overloaded, after, before)
		}
	}
}
