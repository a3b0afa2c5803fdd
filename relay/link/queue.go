package link

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/fifo"
)

// The queue's size limits are in capacity.go.
const (
	// maxVideoWait is the maximum queueing time for video. An older packet would arrive too late to be decoded, so the
	// bandwidth is better spent on newer ones.
	maxVideoWait = int64(300 * time.Millisecond)
	// maxVideoWaitBusy replaces maxVideoWait while the CPU is overloaded and there is no rate limit. In that case the
	// queue drains as fast as the CPU allows, and a late frame is better than none.
	maxVideoWaitBusy = int64(time.Second)
	// quantum is the number of bytes that a stream may send per round-robin turn. No RTP packet is larger, so every
	// turn sends at least one packet.
	quantum = 1200
)

// packetQueue is a FIFO queue that holds a reference to each queued packet.
type packetQueue struct{ fifo.Queue[entry] }

// pushBounded adds a packet. If the queue would exceed limit, it removes and returns the oldest packet.
func (q *packetQueue) pushBounded(e entry, limit int) (dropped entry) {
	if q.Len() >= limit {
		dropped = q.Pop()
	}
	q.Push(e)
	return dropped
}

func (q *packetQueue) release() {
	for q.Len() > 0 {
		q.Pop().p.Release()
	}
}

// entry is a packet queued for sending. It holds a reference to the packet.
type entry struct {
	p        *relay.Packet
	out      *outStream
	at       int64
	repair   bool
	replayed bool // part of a replayed GOP, or queued behind one
	// For a repair, prev and hasPrev identify the packet that preceded p in the original transmission.
	prev    uint16
	hasPrev bool
	// These fields are used only for audio copies: the number of the datagram that carried the original, and how many
	// more copies to send.
	afterDatagram uint32
	copiesLeft    uint8
}

// queue holds the packets waiting to be sent to one peer. Audio has the highest priority, then repairs, then video.
// Video is scheduled by deficit round robin, first across rooms and then across the streams of a room. When the queue
// is full, the oldest video is dropped.
type queue struct {
	ready    chan struct{} // wakes the bundler
	cadence  *relay.Cadence
	follower relay.Follower
	// allowLate is set while maxVideoWaitBusy applies instead of maxVideoWait.
	allowLate atomic.Bool
	sendRate  peakRate // packets

	mu         sync.Mutex // guards the fields below and the pending packets of every stream
	audio      packetQueue
	repair     packetQueue
	rooms      map[string]*roomQueue
	active     []*roomQueue // rooms with pending video; turn is the index of the next one to send
	turn       int
	videoCount int          // packets pending in all rooms
	replaying  atomic.Int64 // number of streams whose queue starts with a replay
	closed     bool
	// While coalescing is set, audio wakes the bundler only once the oldest packet has waited long enough. audioSince
	// is the time at which that packet was queued, or 0 if there is none.
	coalescing bool
	audioSince int64
}

// roomQueue holds the streams of one room. deficit is how many bytes the room may still send in
// its turn.
type roomQueue struct {
	name    string
	streams int          // number of the room's streams in this session
	active  []*outStream // streams with pending video; turn is the index of the next one to send
	turn    int
	deficit int
}

func (q *queue) init() { q.ready, q.follower.Wake = make(chan struct{}, 1), q.wake }

func (q *queue) wake() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// push queues and retains a packet. It never blocks. If the queue is full, an older packet is dropped and counted.
func (q *queue) push(e entry) {
	e.p.Retain()
	mayWait := !e.repair && !e.replayed && e.out.track.IsSmall(e.p)
	dropped, why, wake := q.add(e)
	if dropped.p != nil {
		dropped.out.drop(dropped, why)
	}
	if wake && !(mayWait && q.cadence.Await(&q.follower)) {
		q.wake()
	}
}

// add queues an entry. It returns the entry to drop, if any, and whether to wake the bundler.
func (q *queue) add(e entry) (dropped entry, why relay.Drop, wake bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	wake, why = true, relay.DropQueueFull
	switch {
	case q.closed || e.out.closed:
		dropped, why = e, relay.DropNotWanted // unlike DropQueueFull, this does not signal overload
	case e.repair:
		dropped = q.repair.pushBounded(e, q.repairLimit())
	case e.out.track.Kind() == relay.Audio:
		dropped = q.audio.pushBounded(e, q.audioLimit())
		wake = q.shouldWakeForAudio(e.at)
	default:
		if q.videoCount >= q.videoLimit() {
			dropped = q.dropOldest()
		}
		if e.out.pending.Len() == 0 {
			q.activate(e.out)
		}
		if e.replayed && !e.out.replaying {
			e.out.replaying = true
			q.replaying.Add(1)
		}
		e.out.pending.Push(e)
		q.videoCount++
	}
	return dropped, why, wake
}

// activate adds a previously idle stream to the round robin.
func (q *queue) activate(o *outStream) {
	r := o.room
	if r == nil {
		if q.rooms == nil {
			q.rooms = make(map[string]*roomQueue)
		}
		if r = q.rooms[o.ref.Room]; r == nil {
			r = &roomQueue{name: o.ref.Room}
			q.rooms[r.name] = r
		}
		r.streams++
		o.room = r
	}
	if len(r.active) == 0 {
		q.active = append(q.active, r)
	}
	r.active = append(r.active, o)
}

// dropOldest removes and returns the video packet that has waited longest.
func (q *queue) dropOldest() entry {
	var oldest *outStream
	for _, r := range q.active {
		for _, o := range r.active {
			if oldest == nil || o.pending.At(0).at < oldest.pending.At(0).at {
				oldest = o
			}
		}
	}
	return q.take(oldest)
}

// take removes and returns the next packet of a stream.
func (q *queue) take(o *outStream) entry {
	e := o.pending.Pop()
	e.replayed = o.replaying
	q.videoCount--
	if o.pending.Len() == 0 {
		q.deactivate(o)
	}
	return e
}

// removeLayers removes and returns a stream's pending packets of the given layers.
func (q *queue) removeLayers(o *outStream, layers relay.LayerSet) (removed []entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if o.pending.Len() == 0 || q.closed {
		return nil
	}
	o.pending.Filter(func(e *entry) bool {
		if !layers.Has(e.p.Spatial, e.p.Temporal) {
			return true
		}
		removed = append(removed, *e)
		return false
	})
	q.videoCount -= len(removed)
	if o.pending.Len() == 0 {
		q.deactivate(o)
	}
	return removed
}

// deactivate removes a stream without pending video from the round robin.
func (q *queue) deactivate(o *outStream) {
	r := o.room
	if o.replaying {
		q.replaying.Add(-1)
	}
	o.deficit, o.replaying = 0, false
	r.active, r.turn = removeFromRound(r.active, o, r.turn)
	if len(r.active) == 0 {
		r.deficit = 0
		q.active, q.turn = removeFromRound(q.active, r, q.turn)
	}
}

// removeFromRound removes an element from a round-robin list and adjusts the index of the next turn.
func removeFromRound[T comparable](round []T, elem T, turn int) ([]T, int) {
	i := slices.Index(round, elem)
	round = slices.Delete(round, i, i+1)
	if turn > i {
		turn--
	}
	if turn >= len(round) {
		turn = 0
	}
	return round, turn
}

// popAudio removes and returns the next audio packet. It returns false if there is none.
func (q *queue) popAudio() (entry, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.audio.Len() == 0 {
		return entry{}, false
	}
	return q.audio.Pop(), true
}

// pop removes and returns the next repair or video packet. Packets that have waited too long are passed to the late
// callback instead.
func (q *queue) pop(now int64, late func(entry)) (entry, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.repair.Len() > 0 {
		return q.repair.Pop(), true
	}
	maxWait := maxVideoWait
	if q.allowLate.Load() {
		maxWait = maxVideoWaitBusy
	}
	for len(q.active) > 0 {
		r := q.active[q.turn]
		o, size := r.next()
		if r.deficit < size {
			r.deficit += quantum
			q.turn = (q.turn + 1) % len(q.active)
			continue
		}
		r.deficit -= size
		o.deficit -= size
		e := q.take(o)
		if now-e.at > maxWait && (!e.replayed || now-e.at > maxReplayWait) {
			late(e)
			continue
		}
		return e, true
	}
	return entry{}, false
}

// next returns the stream whose turn it is and the payload size of its next packet.
func (r *roomQueue) next() (o *outStream, size int) {
	for {
		o = r.active[r.turn]
		size = len(o.pending.At(0).p.Payload)
		if o.deficit >= size {
			return o, size
		}
		o.deficit += quantum
		r.turn = (r.turn + 1) % len(r.active)
	}
}

// oldestWait returns the queueing time of the oldest video packet, ignoring streams that are being replayed.
func (q *queue) oldestWait(now int64) (waited int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range q.active {
		for _, o := range r.active {
			if !o.replaying {
				waited = max(waited, now-o.pending.At(0).at)
			}
		}
	}
	return waited
}

// waiting reports whether any repair or video packets are queued.
func (q *queue) waiting() bool { return q.count() > 0 }

// count returns the number of queued repair and video packets.
func (q *queue) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.videoCount + q.repair.Len()
}

// removeStream drops the queued packets of a stream that has ended and rejects further ones.
func (q *queue) removeStream(o *outStream) {
	q.mu.Lock()
	defer q.mu.Unlock()
	o.closed = true
	if n := o.pending.Len(); n > 0 && !q.closed {
		q.videoCount -= n
		o.pending.release()
		q.deactivate(o)
	}
	if r := o.room; r != nil {
		if r.streams--; r.streams == 0 {
			delete(q.rooms, r.name)
		}
		o.room = nil
	}
}

// release drops all packets and closes the queue.
func (q *queue) release() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.audio.release()
	q.repair.release()
	for _, r := range q.active {
		for _, o := range r.active {
			o.pending.release()
		}
	}
	q.active, q.videoCount, q.turn = nil, 0, 0
}
