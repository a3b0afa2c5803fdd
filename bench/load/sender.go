package load

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"maille/bench/load/clip"
)

// sender sends the media of all sources from a single goroutine.
type sender struct {
	start    time.Time
	interval time.Duration // how often the sources are polled
	ticks    atomic.Int64
	late     atomic.Int64 // ticks that ran more than one interval late

	mu      sync.Mutex // guards sources
	sources []*source
}

const (
	// sendInterval batches sends, which avoids a wake-up for every packet. This delays media by half the interval on
	// average, but the delay occurs before the send time is stamped.
	sendInterval = 10 * time.Millisecond
	// backlogLimit is how late a frame is still sent. Catching up with all of them would prolong an overload.
	backlogLimit = 500 * time.Millisecond
	// independentSendInterval replaces sendInterval with Plan.Independent.
	independentSendInterval = time.Millisecond
)

// epoch is the start time of the process. All loops wake up at multiples of their intervals after the epoch, so that
// their wake-ups coincide. In a small meeting, wake-ups use more CPU than the media does.
type epoch time.Time

// next returns the first wake-up time after now.
func (b epoch) next(now time.Time, interval time.Duration) time.Time {
	return now.Add(interval - now.Sub(time.Time(b))%interval)
}

// add starts a source at a random phase. Its room must have a start time.
func (d *sender) add(s *source, r *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s.due = s.room.start.Add(r.N(s.interval))
	d.sources = append(d.sources, s)
}

// run sends media until ctx is done.
func (d *sender) run(ctx context.Context, r *rand.Rand) {
	buf := make([]byte, clip.MaxPayload)
	for ctx.Err() == nil {
		now := time.Now()
		time.Sleep(epoch(d.start).next(now, d.interval).Sub(now))
		d.mu.Lock()
		now = time.Now()
		for _, s := range d.sources {
			if s.due.After(now) {
				continue
			}
			for now = time.Now(); !s.due.After(now); s.due = s.due.Add(s.interval) {
				d.ticks.Add(1)
				if now.Sub(s.due) > s.interval+d.interval {
					d.late.Add(1)
				}
				if s.isVideo() && now.Sub(s.due) > backlogLimit {
					continue
				}
				s.tick(s.due, r, buf)
			}
		}
		d.mu.Unlock()
	}
}
