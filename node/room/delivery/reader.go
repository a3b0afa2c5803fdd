package delivery

import (
	"maps"
	"slices"

	"maille/relay/fifo"
)

const (
	// lightQueueSize is the length, in bytes, up to which a sender's queue goes ahead of longer ones. It holds several
	// chat messages, but no chunk of a file.
	lightQueueSize = 8 << 10
	// readerPacketLimit limits the packets that wait for one reader, because each costs a pointer per reader. It is
	// almost two minutes at a sender's maximum rate.
	readerPacketLimit = 32768
)

// Reader sends one client its reliable packets, at the client's pace. What the transport cannot take yet waits in one
// queue per sender. Short queues go first, in the order of their packets' release, and long ones take turns.
//
// SDKs discard a packet whose sequence number is not above the last with the same Label. Packets therefore keep their
// order within a label too, which several senders can share.
type Reader struct {
	// Paused holds back the packets that another node would repeat, which are all except those from Local.
	Paused bool
	// RaisesAbort is set if the client treats a trailer with a reason as an error. Otherwise an aborted stream gets no
	// trailer, so that it never looks complete, and is reported on livekit.DataLossTopic.
	RaisesAbort bool

	backlog *Backlog
	write   func(e *Entry, mayWait bool) bool
	queues  []*queue                       // none is empty; the long ones are in the order of their turns
	labeled map[uint64]*fifo.Queue[*Entry] // the queued packets with a node's label, by origin
	packets int
	aborted []*stream // streams whose remaining packets are dropped, oldest first
	closed  bool
}

type queue struct {
	sid     string
	entries fifo.Queue[*Entry]
	// bytes is the cost of the entries that are not markers.
	bytes, markers int
}

func (q *queue) head() *Entry { return *q.entries.At(0) }

// NewReader returns a reader that passes packets to write, which returns false if the transport is congested. The
// caller must then call Drain once it has recovered. mayWait allows the transport to batch the packet.
func (b *Backlog) NewReader(write func(e *Entry, mayWait bool) bool) *Reader {
	return &Reader{backlog: b, write: write}
}

// Close releases the reader's packets, and ignores further ones.
func (r *Reader) Close() {
	for len(r.queues) > 0 {
		r.pop(r.queues[0])
	}
	r.closed = true
}

// Behind reports whether packets are queued.
func (r *Reader) Behind() bool { return len(r.queues) > 0 }

// Push sends or queues a packet. It never blocks, and affects no other reader.
func (r *Reader) Push(e *Entry, mayWait bool) {
	if e.broken {
		r.Abort(e)
	}
	if i := slices.Index(r.aborted, e.stream); i >= 0 {
		r.backlog.Aborted.Add(1)
		if e.part == lastPart {
			r.aborted = slices.Delete(r.aborted, i, i+1)
		}
		return
	}
	r.send(e, mayWait)
	for r.packets > readerPacketLimit {
		r.shed(slices.MaxFunc(r.queues, func(a, b *queue) int { return a.packets() - b.packets() }))
	}
}

func (q *queue) packets() int { return q.entries.Len() - q.markers }

func (r *Reader) send(e *Entry, mayWait bool) {
	if r.closed {
		return
	}
	q := r.queueOf(e.SenderSid)
	// While the reader is paused, its queues do not mean that the transport is congested.
	if !r.Paused && !r.Behind() || r.Paused && e.local && q == nil {
		if sent := r.write(e, mayWait); sent {
			return
		}
	}
	if q == nil {
		if !r.Behind() {
			r.backlog.behind, r.labeled = append(r.backlog.behind, r), make(map[uint64]*fifo.Queue[*Entry])
		}
		q = &queue{sid: e.SenderSid}
		r.queues = append(r.queues, q)
	}
	r.enqueue(q, e)
	if e.Labeled {
		if r.labeled[e.Origin] == nil {
			r.labeled[e.Origin] = new(fifo.Queue[*Entry])
		}
		r.labeled[e.Origin].Push(e)
	}
}

func (r *Reader) queueOf(sid string) *queue {
	if i := slices.IndexFunc(r.queues, func(q *queue) bool { return q.sid == sid }); i >= 0 {
		return r.queues[i]
	}
	return nil
}

func (r *Reader) enqueue(q *queue, e *Entry) {
	q.entries.Push(e)
	r.backlog.hold(e)
	r.count(q, e, 1)
}

func (r *Reader) dequeue(q *queue) *Entry {
	e := q.entries.Pop()
	r.backlog.release(e)
	r.count(q, e, -1)
	return e
}

func (r *Reader) count(q *queue, e *Entry, n int) {
	if e.marker {
		q.markers += n
		return
	}
	q.bytes += n * e.cost()
	r.packets += n
}

// Drain sends queued packets until the transport is congested.
func (r *Reader) Drain() {
	for q := r.next(); q != nil; q = r.next() {
		if sent := r.write(q.head(), false); !sent {
			return
		}
		r.pop(q)
	}
}

// next returns the queue whose turn it is, or nil.
func (r *Reader) next() *queue {
	var light, heavy *queue
	for _, q := range r.queues {
		switch e := q.head(); {
		case r.Paused && !e.local, e.Labeled && *r.labeled[e.Origin].At(0) != e:
		case q.bytes <= lightQueueSize:
			if light == nil || e.serial < light.head().serial {
				light = q
			}
		case heavy == nil:
			heavy = q
		}
	}
	if light != nil {
		return light
	}
	return heavy
}

// pop removes the first packet of a queue, and ends the queue's turn.
func (r *Reader) pop(q *queue) {
	if e := r.dequeue(q); e.Labeled {
		r.labeled[e.Origin].Pop()
	}
	r.requeue(q)
}

func (r *Reader) requeue(q *queue) {
	r.queues = slices.DeleteFunc(r.queues, func(other *queue) bool { return other == q })
	if q.entries.Len() > 0 {
		r.queues = append(r.queues, q)
	}
	if !r.Behind() {
		r.backlog.behind = slices.DeleteFunc(r.backlog.behind, func(other *Reader) bool { return other == r })
		r.labeled = nil
	}
}

// Position returns the part of the log's position before which nothing is queued.
func (r *Reader) Position(released Cursor) Cursor {
	if !r.Behind() {
		return released
	}
	position := maps.Clone(released)
	for _, q := range r.queues {
		var origin uint64
		for i := range q.entries.Len() {
			if e := *q.entries.At(i); e.Origin != origin && e.Number > 0 {
				origin = e.Origin
				position[origin] = min(position[origin], e.Number-1)
			}
		}
	}
	return position
}
