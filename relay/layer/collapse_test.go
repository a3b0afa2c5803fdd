package layer

import (
	"testing"

	"maille/relay"
)

// collapse is a subscriber of the highest of three layers, whose publisher then runs out of bandwidth.
type collapse struct {
	*Selector
	at int64
}

func newCollapse() *collapse {
	c := &collapse{Selector: New(false, Want{Spatial: 2}, 1e9), at: 1e9}
	c.send(1, 2, true)
	c.send(20, 2, false)
	return c
}

// send sends frames of the layers up to top at 20 fps, and returns the layer that is forwarded afterwards.
func (c *collapse) send(frames int, top uint8, keyframes bool) int8 {
	for range frames {
		c.at += 50 * ms
		for spatial := range top + 1 {
			c.Packet(&relay.Packet{
				Encoding: spatial, Spatial: spatial, Arrived: c.at,
				FrameStart: true, Keyframe: keyframes, Payload: []byte{1},
			})
		}
	}
	return c.current
}

func TestSkippedLayerIsOnProbation(t *testing.T) {
	t.Run("stalled", func(t *testing.T) { testSkippedLayer(t, (*Selector).Stalled) })
	t.Run("withdrawn", func(t *testing.T) { testSkippedLayer(t, (*Selector).Withdrawn) })
}

func testSkippedLayer(t *testing.T, notify func(*Selector, relay.LayerSet, int64)) {
	c := newCollapse()
	c.send(3, 0, false)
	notify(c.Selector, relay.Spatial(0), c.at)
	if got := c.send(100, 0, true); got != 0 {
		t.Fatalf("layer %d after the upper layers have stopped", got)
	}
	if got := c.send(20, 1, true); got != 0 {
		t.Errorf("switched to layer %d, which has run for only a second", got)
	}
	if got := c.send(50, 1, true); got != 1 {
		t.Errorf("layer %d after the probation", got)
	}
}

func TestFreezeEndsAtAnyKeyframeOnceTheFallbackTimesOut(t *testing.T) {
	c := newCollapse()
	c.send(10, 1, false)
	if got := c.send(1, 0, true); got != 2 || c.target != 1 {
		t.Fatalf("layer %d with target %d, while the keyframe of layer 1 may still follow", got, c.target)
	}
	c.at += stopMin
	if got := c.send(1, 0, true); got != 0 {
		t.Errorf("still frozen on layer %d", got)
	}
	if got := c.send(20, 1, true); got != 0 {
		t.Errorf("switched to layer %d without a probation", got)
	}
}

func TestStalledScreenFallsBackAtDeadline(t *testing.T) {
	for name, frames := range map[string][]uint16{"no loss": {1, 2, 3, 4, 5, 6}, "a lost frame": {1, 2, 3, 5, 6}} {
		s, at := New(false, Want{Spatial: 1}, 1e9), int64(0)
		for _, n := range frames {
			at = 1e9 + int64(n)*200*ms
			s.Packet(&relay.Packet{
				Encoding: 1, Spatial: 1, Seq: n, Arrived: at, FrameStart: true, Keyframe: n == 1, Payload: []byte{1},
			})
		}
		if s.Deadline() != relay.Never {
			t.Errorf("%s: a running layer has a deadline", name)
		}
		s.Stalled(relay.Spatial(0), at+400*ms)
		deadline := s.Deadline()
		if s.target != 1 || deadline != at+450*ms {
			t.Fatalf("%s: target %d, and a deadline %d ms after the last frame", name, s.target, (deadline-at)/ms)
		}
		s.Tick(deadline)
		spatial, ask := s.Keyframe(deadline)
		if !ask || spatial != 0 || s.Deadline() != relay.Never {
			t.Errorf("%s: keyframe request %t for layer %d, next deadline %d", name, ask, spatial, s.Deadline())
		}
	}
}

// After a long gap, the layer's last frame is followed by a report with each frame of the lowest layer.
func TestReportedStallAfterLongGap(t *testing.T) {
	for _, tc := range []struct {
		name       string
		layerAlone bool    // the lowest layer continued during the gap
		reports    []int64 // milliseconds after the last frame, like deadline
		deadline   int64
	}{
		{"the source paused", false, []int64{400}, 500},
		{"the source is still slow, and its last frame may follow", false, []int64{900}, 1000},
		{"further reports do not postpone the fallback", false, []int64{450, 520}, 550},
		{"the layer skips frames by itself", true, []int64{400, 600, 800}, 1600},
	} {
		s, seq := New(false, Want{Spatial: 1}, 1e9), uint16(0)
		frame := func(at int64) {
			seq++
			s.Packet(&relay.Packet{
				Encoding: 1, Spatial: 1, Seq: seq, Arrived: at,
				FrameStart: true, Keyframe: seq == 1, Payload: []byte{1},
			})
		}
		const last = 2000 * ms
		frame(1000 * ms)
		frame(1200 * ms)
		if tc.layerAlone {
			s.Stalled(relay.Spatial(0), 1600*ms)
		}
		frame(last)
		for _, after := range tc.reports {
			s.Stalled(relay.Spatial(0), last+after*ms)
		}
		equal(t, tc.name+": target", s.target, 1)
		equal(t, tc.name+": deadline", (s.Deadline()-last)/ms, tc.deadline)
	}
}
