package rtpio

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

func TestSchedulerRunsJobsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t).client
		start := relay.Now()
		var ran []int64
		ms := func() int64 { return (relay.Now() - start) / 1e6 }
		ticking := c.NewJob(Soon, func(now int64) int64 { ran = append(ran, ms()); return now + 100e6 })
		once := c.NewJob(Soon, func(int64) int64 { ran = append(ran, -ms()); return Never })
		ticking.RunAt(start + 50e6)
		once.RunAt(start + 400e6)
		once.RunAt(start + 120e6)
		once.RunAt(start + 300e6) // ignored: the job is already due earlier
		time.Sleep(300 * time.Millisecond)
		ticking.End()
		time.Sleep(time.Second)
		ticking.RunAt(relay.Now())
		time.Sleep(time.Second)
		for i, want := range []int64{50, -120, 150, 250} {
			if i >= len(ran) || max(ran[i], -ran[i])-max(want, -want) > 10 || ran[i]*want < 0 {
				t.Fatalf("ran at %v", ran)
			}
		}
		if len(ran) != 4 {
			t.Errorf("ran at %v", ran)
		}
	})
}

func TestEndWaitsForTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t).client
		var ended atomic.Bool
		j := c.NewJob(Soon, func(int64) int64 { time.Sleep(time.Second); ended.Store(true); return 0 })
		j.RunAt(relay.Now())
		time.Sleep(time.Duration(Soon)) // let the job start
		if j.End(); !ended.Load() {
			t.Error("the job still runs")
		}
	})
}
