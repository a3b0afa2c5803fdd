package playout

import (
	"math"
	"testing"
	"time"
)

const ms = time.Millisecond

// video is a stream of 20 frames per second whose timestamps wrap after a second.
type video struct {
	Delay
	elapsed, delay time.Duration
}

// play repairs a packet every lossInterval (0 for never), and returns the highest delay.
func (v *video) play(t *testing.T, d, lossInterval, lateness time.Duration) (highest time.Duration) {
	t.Helper()
	timestamp := func(at time.Duration) uint32 { return uint32(math.MaxUint32 + (at-time.Second)/ms*90) }
	for end := v.elapsed + d; v.elapsed < end; v.elapsed += 50 * ms {
		now := int64(time.Hour + v.elapsed)
		next := time.Duration(v.Frame(now, timestamp(v.elapsed)))
		if next > v.delay+50*ms || next < v.delay-10*ms {
			t.Errorf("at %v, the delay jumps from %v to %v", v.elapsed, v.delay, next)
		}
		v.delay, highest = next, max(highest, next)
		if lossInterval > 0 && v.elapsed%lossInterval == 0 {
			for range 3 { // one burst
				v.Repaired(now, timestamp(v.elapsed-lateness))
			}
		}
	}
	return highest
}

func TestDelayFollowsRepairs(t *testing.T) {
	for name, tt := range map[string]struct{ lossInterval, lateness, want time.Duration }{
		"clean path":        {0, 0, Floor},
		"rare loss":         {15 * time.Second, 120 * ms, Floor},
		"short path":        {time.Second, 40 * ms, Floor},
		"medium path":       {time.Second, 70 * ms, 140 * ms},
		"long path":         {4 * time.Second, 400 * ms, Limit},
		"heavy loss":        {500 * ms, 250 * ms, 250 * ms},
		"very late repairs": {time.Second, 600 * ms, HeavyLimit},
		"constant loss":     {50 * ms, 120 * ms, Limit},
		"outages":           {5 * time.Second, 2 * time.Second, Floor},
	} {
		t.Run(name, func(t *testing.T) {
			var v video
			if highest := v.play(t, time.Minute, tt.lossInterval, tt.lateness); highest != tt.want || v.delay != tt.want {
				t.Errorf("the delay is %v and was up to %v, want %v", v.delay, highest, tt.want)
			}
			if v.play(t, 14*time.Second, 0, 0); v.delay != Floor {
				t.Errorf("the delay is %v after the loss has ended", v.delay)
			}
		})
	}
}

func TestLightLossEndsTheHeavyDelay(t *testing.T) {
	var v video
	v.play(t, 5*time.Second, 200*ms, 400*ms)
	if highest := v.play(t, 20*time.Second, 4*time.Second, 200*ms); highest != HeavyLimit || v.delay != Limit {
		t.Errorf("the delay is %v and was up to %v", v.delay, highest)
	}
}
