package bwe

import (
	"testing"
	"time"
)

// delayed feeds e a report that covers 25 ms of full-size packets, each with the given delay.
func delayed(e *Estimator, now, delay int64) {
	var list []Sample
	for at := now; at < now+int64(25*time.Millisecond); at += int64(time.Millisecond) {
		list = append(list, Sample{Sent: at, Arrived: at + delay, Size: 1250})
	}
	e.Report(now+delay+int64(25*time.Millisecond), 0, list)
}

// Datagram delay counts as queueing only if the transit measurement confirms it.
func TestTransitBoundsTheQueue(t *testing.T) {
	const tick = int64(25 * time.Millisecond)
	for name, c := range map[string]struct {
		transit  int64 // path delay after the first second
		interval int64 // time between measurements; 0 for none
		capped   bool
	}{
		"nothing is measured":           {0, 0, true},
		"the path is idle":              {10e6, tick, false},
		"the path is full":              {110e6, tick, true},
		"idle when it was measured":     {10e6, int64(time.Second), true},
		"idle, some measurements lost":  {10e6, 8 * tick, false},
		"a little of the delay is real": {20e6, tick, false},
	} {
		t.Run(name, func(t *testing.T) {
			var e Estimator
			for now, measured := int64(1e12), int64(0); now < 1e12+4e9; now += tick {
				late, path := int64(10e6), int64(10e6)
				if now > 1e12+1e9 {
					late, path = 110e6+(now-1e12)/100, c.transit // keeps growing, unlike the delay from a stall
				}
				if c.interval > 0 && now-measured >= c.interval {
					measured = now
					e.Transit(now+late, path)
				}
				delayed(&e, now, late)
			}
			if capped := e.Cap() > 0; capped != c.capped {
				t.Errorf("capped to %.0f, queue %v", e.Cap(), e.Queue())
			}
		})
	}
}
