package rtpio

import (
	"sync/atomic"
	"time"

	"maille/relay/fifo"
	"maille/relay/track"
)

const (
	// videoSlice is how long a shard forwards video before its loop looks for audio again. It is half an audio frame,
	// and longer than the turns of a loop that keeps up.
	videoSlice = int64(10 * time.Millisecond)
	// The slice is enforced in steps of a number of packets to subscribers, because most of their cost arises when they
	// are written. Every turn starts with minQuota and measures that cost, which can rise a hundredfold between turns.
	minQuota = 16
)

// backlog holds the video that a shard has yet to forward, so that audio can overtake it. Except for length, it is
// guarded by shard.running.
type backlog struct {
	queue  fifo.Queue[track.Delivery]
	length atomic.Int32 // of queue, after the latest call to forward
}

// forward runs deliveries until they have reached quota subscribers, and returns that number. It completes a run of
// packets of one frame, because the kernel sends those to each client as one message.
func (b *backlog) forward(quota int) (used int) {
	for sameFrame := false; b.queue.Len() > 0 && (used < quota || sameFrame); {
		d := b.queue.Pop()
		sameFrame = b.queue.Len() > 0 && d.SameFrame(*b.queue.At(0))
		used += d.Run()
	}
	b.length.Store(int32(b.queue.Len()))
	return used
}

// nextQuota returns how many more packets fit in the slice, given the time that the packets so far have taken.
func nextQuota(used int, took int64) int {
	return int(int64(used) * (videoSlice - took) / max(took, int64(time.Microsecond)))
}

// oldest returns since when the first packet has been waiting, or Never.
func (b *backlog) oldest() int64 {
	if b.queue.Len() == 0 {
		return Never
	}
	return b.queue.At(0).Since()
}
