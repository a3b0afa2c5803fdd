package bwe

import (
	"testing"
	"time"
)

// newViewer returns a client that receives audio and one camera track with three simulcast layers.
func newViewer() *client {
	c := newClient(20 * mbit)
	c.ladder = []float64{0, .07 * mbit, .17 * mbit, .5 * mbit, .88 * mbit}
	c.rtt, c.crossTraffic, c.keyframe = 40*time.Millisecond, .11*mbit, 8000
	c.run(10 * time.Second)
	return c
}

// untilTop runs until the highest layer is chosen, and returns how long that took.
func (c *client) untilTop() (took time.Duration) {
	const step = 100 * time.Millisecond
	for ; c.layer < len(c.ladder)-1 && took < time.Minute; took += step {
		c.run(step)
	}
	return took
}

func TestRecoveryAfterCongestion(t *testing.T) {
	for _, rate := range []float64{.35, .4, .5, .7} {
		var worst time.Duration
		for lasts := 5 * time.Second; lasts < 20*time.Second; lasts += 1300 * time.Millisecond {
			c := newViewer()
			c.rate = rate * mbit
			c.run(lasts)
			c.rate = 20 * mbit
			worst = max(worst, c.untilTop())
		}
		if t.Logf("after %.2f Mbit/s: %v", rate, worst); worst > 2500*time.Millisecond {
			t.Error("the highest layer returns too late")
		}
	}
}

// Scouts (short padding bursts) delay audio, so they are sent less and less often on a path that stays congested.
func TestScoutsBackOff(t *testing.T) {
	c := newViewer()
	c.rate = .4 * mbit
	c.run(3 * time.Minute)
	scouts := 0
	for range 600 {
		before := c.s.scout.last
		if c.run(100 * time.Millisecond); c.s.scout.last != before {
			scouts++
		}
	}
	if scouts == 0 || scouts > 15 {
		t.Errorf("%d scouts in a minute", scouts)
	}
}

func TestOutageKeepsTheEstimate(t *testing.T) {
	for _, lasts := range []time.Duration{700 * time.Millisecond, 2 * time.Second, 5 * time.Second} {
		c := newViewer()
		c.loss = 1
		c.run(lasts)
		c.loss = 0
		c.run(400 * time.Millisecond)
		if c.run(5 * time.Second); c.floor < .88*mbit {
			t.Errorf("budget of %.0f kbit/s after an outage of %v", c.floor*8/1e3, lasts)
		}
	}
}

func TestRepairableLossKeepsTheLayer(t *testing.T) {
	c := newViewer()
	c.loss = .15
	if c.run(30 * time.Second); c.switches > 0 {
		t.Errorf("%d layer switches", c.switches)
	}
}

func TestRedundancyFollowsRandomLoss(t *testing.T) {
	for _, tt := range []struct {
		loss, rate float64
		copies     int
		lossy      bool
	}{{0, 20, 2, false}, {.04, 20, 2, true}, {.15, 20, 3, true}, {.15, .3, 1, false}} {
		c := newViewer()
		c.loss = tt.loss
		c.run(5 * time.Second)
		c.rate = tt.rate * mbit
		if c.run(time.Second); c.s.Copies() != tt.copies || c.s.Lossy() != tt.lossy {
			t.Errorf("%+v: %d copies, lossy %t", tt, c.s.Copies(), c.s.Lossy())
		}
	}
}

// A token bucket lets small scouts through without delay. The scouts grow until they exceed the bucket size, after
// which the layer selection is stable.
func TestScoutsOutgrowTokenBucket(t *testing.T) {
	c := newViewer()
	c.rate, c.burst = .4*mbit, 8000
	c.run(20 * time.Second)
	if c.run(30 * time.Second); c.switches > 4 {
		t.Errorf("%d layer switches", c.switches)
	}
	c.rate = 20 * mbit
	if took := c.untilTop(); took > 4*time.Second {
		t.Errorf("the highest layer returns after %v", took)
	}
}
