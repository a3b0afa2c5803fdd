package delivery

import (
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

const (
	// parcelWindow (in bytes) and parcelsInFlight limit the unacknowledged data, so that it does not delay roster
	// updates on the same channel. The window allows 20 Mbit/s at a round-trip time of 200 ms.
	parcelWindow    = 512 << 10
	parcelsInFlight = 512
	// maxQueuedBytes and maxQueuedParcels limit the queue to several seconds of data at one sender's maximum rate.
	maxQueuedBytes   = 8 << 20
	maxQueuedParcels = 8192
	// parcelTTL is how long a packet waits for a route. Clients time out their RPC calls sooner than this.
	parcelTTL = 30 * time.Second
)

// Outbox holds the reliable packets for one node until that node acknowledges them.
type Outbox struct {
	run       uint64
	first     uint64 // parcel number of queue[0]
	acked     uint64 // highest parcel number acknowledged
	queue     []parcel
	bytes     int
	sent      int // number of queued parcels sent on the current route
	sentBytes int // total size of those parcels

	dropped *atomic.Uint64
}

type parcel struct {
	data *roompb.Data
	size int
	at   time.Time
}

// NewOutbox returns an empty Outbox. A later Outbox for the same node must use a higher run number.
func NewOutbox(run uint64, dropped *atomic.Uint64) *Outbox {
	return &Outbox{run: run, first: 1, dropped: dropped}
}

// Push queues a packet. If the queue exceeds its limits, the oldest packets are dropped.
func (o *Outbox) Push(d *roompb.Data, now time.Time) {
	size := proto.Size(d)
	o.queue = append(o.queue, parcel{d, size, now})
	o.bytes += size
	for len(o.queue) > maxQueuedParcels || o.bytes > maxQueuedBytes {
		o.shift()
		o.dropped.Add(1)
	}
}

func (o *Outbox) Next(now time.Time) *roompb.Parcel {
	if o.sent == len(o.queue) || o.sent >= parcelsInFlight {
		return nil
	}
	p := o.queue[o.sent]
	if o.sent > 0 && o.sentBytes+p.size > parcelWindow {
		return nil
	}
	o.sent++
	o.sentBytes += p.size
	return &roompb.Parcel{Run: o.run, Number: o.first + uint64(o.sent) - 1, Oldest: o.first, Data: p.data, QueuedMs: ageMs(p.at, now)}
}

func (o *Outbox) Ack(a *roompb.ParcelAck) {
	for a.Run == o.run && len(o.queue) > 0 && o.first <= a.Number {
		o.acked = o.first
		o.shift()
	}
}

// Progress returns the numbers of the last parcel that was pushed, and of the last that was acknowledged.
func (o *Outbox) Progress() (pushed, acked uint64) {
	return o.first + uint64(len(o.queue)) - 1, o.acked
}

// Sent returns the number of parcels that have been sent but not acknowledged.
func (o *Outbox) Sent() int { return o.sent }

// Unsent returns the number of parcels that wait for a route or for an acknowledgement of earlier ones.
func (o *Outbox) Unsent() int { return len(o.queue) - o.sent }

// Rewind makes Next return all unacknowledged parcels again, for retransmission on a new route.
func (o *Outbox) Rewind() { o.sent, o.sentBytes = 0, 0 }

func (o *Outbox) Expire(now time.Time) {
	for len(o.queue) > 0 && now.Sub(o.queue[0].at) > parcelTTL {
		o.shift()
		o.dropped.Add(1)
	}
}

func (o *Outbox) shift() {
	size := o.queue[0].size
	o.queue[0] = parcel{} // allow the packet to be garbage collected
	o.queue = o.queue[1:]
	o.first++
	o.bytes -= size
	if o.sent > 0 {
		o.sent--
		o.sentBytes -= size
	}
}

// An acknowledgement is sent immediately after ackParcels parcels or ackBytes bytes, and otherwise on the next tick.
const (
	ackParcels = 32
	ackBytes   = 64 << 10
)

// Inbox accepts each parcel from one node exactly once and in order. The zero value is ready to use.
type Inbox struct {
	run, last      uint64
	parcels, bytes int // received since the last acknowledgement
}

func (i *Inbox) Take(p *roompb.Parcel, size int) bool {
	switch {
	case p.Run == i.run:
	case p.Data.Origin != 0:
		// Runs come from the sender's clock, which may have been set back. The Log drops duplicates and fills gaps.
		*i = Inbox{run: p.Run, last: p.Number - 1}
	case p.Run < i.run:
		return false
	default:
		*i = Inbox{run: p.Run}
	}
	i.parcels++ // duplicates are acknowledged again
	i.bytes += size
	if p.Number != max(i.last+1, p.Oldest) {
		return false
	}
	i.last = p.Number
	return true
}

func (i *Inbox) Due() bool { return i.parcels >= ackParcels || i.bytes >= ackBytes }

func (i *Inbox) Ack() *roompb.ParcelAck {
	if i.parcels == 0 {
		return nil
	}
	i.parcels, i.bytes = 0, 0
	return &roompb.ParcelAck{Run: i.run, Number: i.last}
}
