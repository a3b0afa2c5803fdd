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
	// The slice is enforced as a number of packets to subscribers, because most of their cost arises later, when they
	// are written. minQuota guarantees progress, and maxQuota is more than a fast core sends in videoSlice.
	minQuota, maxQuota = 16, 8192
)

// backlog holds the video that a shard has yet to forward, so that audio can overtake it. Except for length, it is
// guarded by shard.running.
type backlog struct {
	queue  fifo.Queue[track.Delivery]
	length atomic.Int32 // of queue, after the latest call to forward
	quota  int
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

// adapt sets the next quota from the time that forwarding and writing took.
func (b *backlog) adapt(used int, took int64) {
	if took > videoSlice {
		b.quota = max(int(int64(used)*videoSlice/took), minQuota)
	} else {
		b.quota = min(2*b.quota, maxQuota)
	}
}

// oldest returns since when the first packet has been waiting, or Never.
func (b *backlog) oldest() int64 {
	if b.queue.Len() == 0 {
		return Never
	}
	return b.queue.At(0).Since()
}
