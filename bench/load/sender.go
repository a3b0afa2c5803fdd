package load

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"maille/bench/load/clip"
)

// studio sends the media of all sources from one goroutine.
type studio struct {
	began    time.Time
	interval time.Duration // how often it looks for what is due
	sources  []*source
	ticks    atomic.Int64
	late     atomic.Int64 // more than one interval
}

const (
	// studioInterval delays media by half of it on average, before it is stamped, and saves waking up for each
	// packet.
	studioInterval = 10 * time.Millisecond
	// promptInterval replaces studioInterval if Plan.Steady is set.
	promptInterval = time.Millisecond
)

// beat is when a process began. Its loops wake up together at multiples of their intervals after it, because waking up
// costs a small meeting more processor time than its media.
type beat time.Time

// next returns the next time after now to wake up at.
func (b beat) next(now time.Time, interval time.Duration) time.Time {
	return now.Add(interval - now.Sub(time.Time(b))%interval)
}

func (d *studio) add(s *source, r *rand.Rand) {
	s.due = d.began.Add(time.Duration(r.Int64N(int64(s.interval))))
	d.sources = append(d.sources, s)
}

// run sends until ctx ends.
func (d *studio) run(ctx context.Context, r *rand.Rand) {
	buf := make([]byte, clip.MaxPayload)
	for ctx.Err() == nil {
		now := time.Now()
		time.Sleep(beat(d.began).next(now, d.interval).Sub(now))
		for _, s := range d.sources {
			for now := time.Now(); !s.due.After(now); s.due = s.due.Add(s.interval) {
				d.ticks.Add(1)
				if now.Sub(s.due) > s.interval+d.interval {
					d.late.Add(1)
				}
				s.tick(s.due, d.began, r, buf)
			}
		}
	}
}
