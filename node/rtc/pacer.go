package rtc

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/fifo"
	"maille/relay/leaky"
	"maille/relay/rewrite"
)

const (
	// paceTick is the interval at which the pacer sends queued packets.
	paceTick = 5 * time.Millisecond
	// paceBurst is the burst allowed after an idle period.
	paceBurst = 2 * paceTick
	// A late tick may send for the whole time since the previous one, up to paceLateBurst. Otherwise the video of a node
	// that is short of CPU would queue up here, where overload detection does not see it.
	// A tick that is later than this already triggers shedding.
	paceLateBurst = 50 * time.Millisecond
	// paceMaxDelay is the longest that a packet stays queued. A keyframe that arrives later than this is useless.
	paceMaxDelay = 700 * time.Millisecond
	// paceScreenDelay replaces it for a shared screen, whose late frames are still useful. One frame of text can
	// occupy a slow link for over a second, and sending it faster would overflow the link's buffer on every attempt.
	paceScreenDelay = 1500 * time.Millisecond
	// paceQueueLimit limits the queued packets, which are held in memory. It fits two 1080p keyframes.
	paceQueueLimit = 512
)

// pacer delays a client's video so that it is sent no faster than the link can carry it. A keyframe sent in one burst
// would overflow the network queue, or delay all audio behind it. Audio bypasses the pacer, and nothing is delayed
// until the link has been congested at least once. The zero value delays nothing.
type pacer struct {
	rate atomic.Uint64 // bytes per second; 0 for unlimited
	busy atomic.Bool   // packets are queued; written under mu
	wake func()        // called when the queue becomes non-empty

	mu      sync.Mutex        // guards the fields below; no other lock is taken while it is held
	sent    leaky.Bucket      // bytes
	urgent  fifo.Queue[paced] // sent first: repairs, for which a decoder is waiting, and sign language
	video   fifo.Queue[paced]
	demand  float64 // sum of paced.demand over both queues
	minRate float64 // rate needed to drain the queues in time
	closed  bool

	tickAt    int64         // the latest tick, or when the queue became non-empty
	tickBurst time.Duration // allowed at that tick
}

type paced struct {
	s          *Subscriber
	b          *binding
	p          *relay.Packet // retained; nil for a padding packet
	out        rewrite.Out
	marker     bool
	retransmit bool
	key        bool // starts a keyframe, which makes earlier queued packets obsolete
	class      allocate.Class
	size       int // size on the wire, in bytes

	// Used only if p is nil:
	padding int  // probe size in bytes
	silence bool // send audio silence instead of padding
}

// set changes the pacing rate, in bytes per second. A rate of 0 disables pacing.
func (q *pacer) set(rate float64) { q.rate.Store(uint64(rate)) }

// enqueue queues and retains a packet that must be delayed. If it returns false, the caller sends the packet
// immediately.
func (q *pacer) enqueue(w *paced) bool {
	if q.rate.Load() == 0 && !q.busy.Load() {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	if !q.busy.Load() {
		q.tickAt, q.tickBurst = w.s.peer.engine.now(), paceBurst
		if q.admits(w, q.tickAt) {
			return false
		}
	}
	if w.key {
		q.drop(w.s)
	}
	if q.urgent.Len()+q.video.Len() >= paceQueueLimit {
		w.s.drops.Add(relay.DropShed)
		return true
	}
	w.retain()
	to := &q.video
	if w.retransmit || w.class == allocate.Interpreter {
		to = &q.urgent
	}
	to.Push(*w)
	q.demand += w.demand()
	q.minRate = max(q.minRate, q.demand)
	if q.busy.CompareAndSwap(false, true) && q.wake != nil {
		q.wake()
	}
	return true
}

func (q *pacer) forget(s *Subscriber) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.drop(s)
}

// drop discards the queued packets of s. The caller holds mu.
func (q *pacer) drop(s *Subscriber) {
	keep := func(w *paced) bool {
		if w.s != s {
			return true
		}
		q.demand -= w.demand()
		w.release()
		s.drops.Add(relay.DropShed)
		return false
	}
	q.urgent.Filter(keep)
	q.video.Filter(keep)
	q.minRate = q.demand
}

// next dequeues a packet that is due, or returns false if there is none.
func (q *pacer) next(now int64) (w paced, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	from := &q.urgent
	if from.Len() == 0 {
		from = &q.video
	}
	if from.Len() == 0 {
		q.demand, q.minRate = 0, 0
		q.busy.Store(false)
		return paced{}, false
	}
	if now > q.tickAt {
		q.tickAt, q.tickBurst = now, min(max(time.Duration(now-q.tickAt), paceBurst), paceLateBurst)
	}
	if !q.admits(from.At(0), now) {
		return paced{}, false
	}
	w = from.Pop()
	q.demand -= w.demand()
	return w, true
}

// admits reports whether a packet may be sent now, and if so counts it. The caller holds mu.
func (q *pacer) admits(w *paced, now int64) bool {
	rate := float64(q.rate.Load())
	if rate == 0 {
		rate = math.MaxUint32
	}
	rate = max(rate, q.minRate)
	if !q.closed && q.sent.Level(now, rate) >= max(rate*q.tickBurst.Seconds(), relay.BufferSize) {
		return false
	}
	q.sent.Add(float64(w.size), now, rate)
	return true
}

func (q *pacer) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	for {
		w, ok := q.next(0)
		if !ok {
			return
		}
		w.release()
	}
}

// demand returns the rate that sends the packet within its delay limit, in bytes per second.
func (w *paced) demand() float64 {
	if w.class == allocate.Screen {
		return float64(w.size) / paceScreenDelay.Seconds()
	}
	return float64(w.size) / paceMaxDelay.Seconds()
}

func (w *paced) retain() {
	if w.p != nil {
		w.p.Retain()
	}
}

func (w *paced) release() {
	if w.p != nil {
		w.p.Release()
	}
}

// sendPaced sends the packets that are due. It runs every paceTick while packets are queued.
func (c *pathToClient) sendPaced(now int64) (next int64) {
	for {
		w, ok := c.pacer.next(now)
		switch {
		case !ok && c.pacer.busy.Load():
			return now + int64(paceTick)
		case !ok:
			return rtpio.Never
		}
		w.s.sendPaced(&w)
		w.release()
	}
}
