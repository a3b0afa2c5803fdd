package relay

import "sync/atomic"

// Cadence is a periodic signal on which a busy node's links send their queued small video (see track.Track.IsSmall).
// The media loop gives it by calling Beat, so that one wake-up serves all links and none needs a timer. With a nil
// Cadence, nothing waits.
type Cadence struct {
	on      atomic.Bool
	waiting atomic.Pointer[Follower] // linked by Follower.next
}

// Follower is a sender that waits for beats.
type Follower struct {
	// Wake must not block.
	Wake func()

	listed atomic.Bool
	next   *Follower
}

// Await arranges for f to be woken by the next beat. It returns false if none is coming, and the caller must send now.
func (c *Cadence) Await(f *Follower) bool {
	if c == nil || !c.on.Load() {
		return false
	}
	if !f.listed.Load() && !f.listed.Swap(true) {
		for f.next = c.waiting.Load(); !c.waiting.CompareAndSwap(f.next, f); {
			f.next = c.waiting.Load()
		}
	}
	return c.on.Load() // the last beat may have missed f
}

// Beat wakes the followers that are waiting. continues promises another beat within a few milliseconds.
func (c *Cadence) Beat(continues bool) {
	if c == nil {
		return
	}
	c.on.Store(continues)
	for f := c.waiting.Swap(nil); f != nil; {
		next := f.next // read before f can be listed again
		f.listed.Store(false)
		f.Wake()
		f = next
	}
}
