package delivery

import (
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"maille/relay/fifo"
)

const (
	// roomBacklogSize limits the bytes that a room keeps on one node. A reader on 2 Mbit/s needs two minutes for them.
	roomBacklogSize = 32 << 20
	// nodeBacklogSize limits the bytes of all of a node's rooms. Beyond it, each large backlog gets an equal share.
	nodeBacklogSize = 256 << 20
	// reservedBacklogSize is what a room may keep regardless of the other rooms.
	reservedBacklogSize = 4 << 20
	// reservedHistorySize is the part of the history that never yields to slow readers. It matches a full Log.
	reservedHistorySize = logBytes + logPackets*entryOverhead
	// entryOverhead approximates the memory that a packet uses besides its encoded size, in bytes.
	entryOverhead = 384
)

// Budget is the memory that the backlogs of a node share. The zero value is ready, and safe for concurrent use.
type Budget struct {
	bytes atomic.Int64
	large atomic.Int64 // backlogs above reservedBacklogSize
}

// Backlog holds the released packets of a room that are still needed on this node: those that a Reader has yet to send,
// and a history for clients that move here. Each packet is stored and counted once, however many readers wait for it.
type Backlog struct {
	// Aborted counts the stream packets that a reader did not get, and Overflowed the other messages.
	Aborted, Overflowed atomic.Uint64

	budget          *Budget
	bytes, reported int       // reported is the part of bytes that the budget includes
	behind          []*Reader // readers with queued packets
	history         fifo.Queue[*Entry]
	historyBytes    int
	streams         streams
	onShed          func()
}

// NewBacklog returns an empty Backlog. It calls onShed whenever it drops packets for a reader that is too far behind.
func NewBacklog(budget *Budget, onShed func()) *Backlog {
	return &Backlog{budget: budget, onShed: onShed, streams: streams{byKey: make(map[streamKey]*stream)}}
}

// Close returns the backlog's memory to the budget. Neither it nor its readers may be used afterwards.
func (b *Backlog) Close() {
	b.bytes = 0
	b.report()
}

func (e *Entry) cost() int { return e.size + entryOverhead }

func (b *Backlog) hold(e *Entry) {
	if e.holders++; e.holders == 1 {
		b.bytes += e.cost()
	}
}

func (b *Backlog) release(e *Entry) {
	if e.holders--; e.holders == 0 {
		b.bytes -= e.cost()
	}
}

func (b *Backlog) report() {
	b.budget.bytes.Add(int64(b.bytes - b.reported))
	switch was, is := b.reported > reservedBacklogSize, b.bytes > reservedBacklogSize; {
	case is && !was:
		b.budget.large.Add(1)
	case was && !is:
		b.budget.large.Add(-1)
	}
	b.reported = b.bytes
}

// Add records a packet that the Log has released, and restores the limits. It must precede Reader.Push.
func (b *Backlog) Add(e *Entry) {
	b.streams.classify(e)
	b.hold(e)
	b.history.Push(e)
	b.historyBytes += e.cost()
	b.trim()
}

// Tick expires the history and old streams, and yields memory to the node's other rooms.
func (b *Backlog) Tick(now time.Time, known func(sid string) bool) {
	for b.history.Len() > 0 && now.Sub((*b.history.At(0)).at) > retention {
		b.forgetOldest()
	}
	if b.history.Len() == 0 {
		b.history = fifo.Queue[*Entry]{} // frees the ring
	}
	b.streams.expire(now, known)
	b.trim()
}

func (b *Backlog) forgetOldest() {
	e := b.history.Pop()
	b.historyBytes -= e.cost()
	b.release(e)
	if e.stream != nil {
		e.stream.lose(e.Data, 0)
	}
}

// exceeds reports whether the room must free memory, if the node may use nodeSize bytes.
func (b *Backlog) exceeds(nodeSize int64) bool {
	total := b.budget.bytes.Load() + int64(b.bytes-b.reported)
	share := max(reservedBacklogSize, nodeSize/max(1, b.budget.large.Load()))
	return b.bytes > roomBacklogSize || total > nodeSize && int64(b.bytes) > share
}

// trim shortens the history, which only gets half of the node's budget, and then the longest queues. Light senders and
// readers that keep up have short queues, so they lose nothing.
func (b *Backlog) trim() {
	b.report()
	defer b.report()
	for b.exceeds(nodeBacklogSize/2) && b.historyBytes > reservedHistorySize {
		b.forgetOldest()
	}
	for progress := true; progress && b.exceeds(nodeBacklogSize); {
		progress = b.shedLongest()
	}
}

// shedLongest reports whether it found something to drop. A packet is freed only when its last reader drops it, so one
// pass treats all queues of about the same length.
func (b *Backlog) shedLongest() bool {
	longest := 0
	for _, r := range b.behind {
		for _, q := range r.queues {
			longest = max(longest, q.bytes)
		}
	}
	if longest == 0 {
		return false
	}
	for _, r := range slices.Clone(b.behind) {
		for _, q := range slices.Clone(r.queues) {
			if q.bytes >= longest-longest/8 && b.exceeds(nodeBacklogSize) {
				r.shed(q)
			}
		}
	}
	return true
}

// History returns the packets that can be replayed, oldest first. The backlog may change during the iteration.
func (b *Backlog) History() iter.Seq[*Entry] {
	entries := make([]*Entry, b.history.Len())
	for i := range entries {
		entries[i] = *b.history.At(i)
	}
	return slices.Values(entries)
}
