package delivery

import (
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
	"maille/relay/fifo"
)

const (
	// parcelWindow (in bytes) and parcelsInFlight limit the unacknowledged data, so that it does not delay roster
	// updates on the same channel. The window allows 20 Mbit/s at a round-trip time of 200 ms.
	parcelWindow    = 512 << 10
	parcelsInFlight = 512
	// Bulk lanes leave an eighth of both to lane 0. On a slow link, they only send what was acknowledged in the last
	// bulkInterval, which limits the wait behind them to about that long. minBulkWindow keeps acknowledgements coming.
	bulkInterval  = 400 * time.Millisecond
	minBulkWindow = ackBytes + 32<<10
	// maxQueuedBytes and maxQueuedParcels limit the queue to several seconds of data at one sender's maximum rate.
	maxQueuedBytes   = 8 << 20
	maxQueuedParcels = 8192
	// parcelTTL is how long a packet waits for a route. Clients time out their RPC calls sooner than this.
	parcelTTL = 30 * time.Second
)

// Outbox holds the reliable packets for one node until that node acknowledges them. It sends those of lane 0 first, and
// lets the other lanes take turns.
type Outbox struct {
	run   uint64
	lanes [lanes]outLane
	turn  Lane // the bulk lane that sent last
	bytes int  // of all packets
	count int

	first     uint64   // parcel number of numbered[0]
	numbered  []parcel // sent at least once
	sent      int      // how many of them were sent on the current route
	sentBytes int      // total size of those parcels

	bulkWindow, ackedBytes int // ackedBytes counts from measuredAt
	measuredAt             time.Time

	dropped *atomic.Uint64
}

type outLane struct {
	unsent        fifo.Queue[parcel]
	bytes         int    // of unsent
	pushed, acked uint64 // see Progress
}

type parcel struct {
	data  *roompb.Data
	size  int
	at    time.Time
	lane  Lane
	index uint64 // in its lane, from 1
}

// NewOutbox returns an empty Outbox. A later Outbox for the same node must use a higher run number.
func NewOutbox(run uint64, dropped *atomic.Uint64) *Outbox {
	return &Outbox{run: run, first: 1, dropped: dropped, bulkWindow: parcelWindow / 4}
}

// Push queues a packet. If the queue exceeds its limits, the oldest packets of the longest lane are dropped.
func (o *Outbox) Push(d *roompb.Data, lane Lane, now time.Time) {
	l, size := &o.lanes[lane], proto.Size(d)
	l.pushed++
	l.unsent.Push(parcel{d, size, now, lane, l.pushed})
	l.bytes, o.bytes, o.count = l.bytes+size, o.bytes+size, o.count+1
	for o.count > maxQueuedParcels || o.bytes > maxQueuedBytes {
		length := func(l *outLane) int { return l.bytes + l.unsent.Len()*(maxQueuedBytes/maxQueuedParcels) }
		for i := range o.lanes {
			if length(&o.lanes[i]) > length(l) {
				l = &o.lanes[i]
			}
		}
		o.drop(l.pop())
	}
}

func (l *outLane) pop() parcel {
	p := l.unsent.Pop()
	l.bytes -= p.size
	return p
}

func (o *Outbox) drop(p parcel) {
	o.bytes, o.count = o.bytes-p.size, o.count-1
	o.dropped.Add(1)
}

// Next returns the parcel to send now, or nil.
func (o *Outbox) Next(now time.Time) *roompb.Parcel {
	if o.sent == len(o.numbered) {
		l := o.nextLane()
		if l == nil {
			return nil
		}
		o.numbered = append(o.numbered, l.pop())
	}
	p := o.numbered[o.sent]
	o.sent++
	o.sentBytes += p.size
	return &roompb.Parcel{
		Run: o.run, Number: o.first + uint64(o.sent) - 1, Oldest: o.first, Data: p.data, QueuedMs: ageMs(p.at, now),
	}
}

// nextLane returns the lane whose turn it is, or nil if none has a packet that fits its window.
func (o *Outbox) nextLane() *outLane {
	if l := &o.lanes[0]; l.unsent.Len() > 0 {
		if o.sent >= parcelsInFlight || o.sentBytes+l.unsent.At(0).size > parcelWindow {
			return nil
		}
		return l
	}
	if o.sent >= parcelsInFlight*7/8 || o.sentBytes >= o.bulkWindow {
		return nil
	}
	for range bulkLanes {
		o.turn = o.turn%bulkLanes + 1
		if l := &o.lanes[o.turn]; l.unsent.Len() > 0 {
			return l
		}
	}
	return nil
}

func (o *Outbox) Ack(a *roompb.ParcelAck, now time.Time) {
	for a.Run == o.run && len(o.numbered) > 0 && o.first <= a.Number {
		p := o.shift()
		o.bytes, o.count, o.ackedBytes = o.bytes-p.size, o.count-1, o.ackedBytes+p.size
		o.lanes[p.lane].acked = p.index
	}
	if elapsed := now.Sub(o.measuredAt); elapsed >= bulkInterval {
		o.bulkWindow = int(float64(o.ackedBytes) * bulkInterval.Seconds() / elapsed.Seconds())
		o.bulkWindow = min(max(o.bulkWindow, minBulkWindow), parcelWindow*7/8)
		o.ackedBytes, o.measuredAt = 0, now
	}
}

// Progress returns how many packets have been pushed to a lane, and up to which of them it has been acknowledged.
func (o *Outbox) Progress(lane Lane) (pushed, acked uint64) {
	return o.lanes[lane].pushed, o.lanes[lane].acked
}

// Sent returns the number of parcels that have been sent but not acknowledged.
func (o *Outbox) Sent() int { return o.sent }

// Unsent returns the number of parcels that wait for a route or for an acknowledgement of earlier ones.
func (o *Outbox) Unsent() int { return o.count - o.sent }

// Rewind makes Next return all unacknowledged parcels again, for retransmission on a new route.
func (o *Outbox) Rewind() { o.sent, o.sentBytes = 0, 0 }

func (o *Outbox) Expire(now time.Time) {
	for len(o.numbered) > 0 && now.Sub(o.numbered[0].at) > parcelTTL {
		o.drop(o.shift())
	}
	for i := range o.lanes {
		l := &o.lanes[i]
		for l.unsent.Len() > 0 && now.Sub(l.unsent.At(0).at) > parcelTTL {
			o.drop(l.pop())
		}
		if l.unsent.Len() == 0 {
			l.unsent = fifo.Queue[parcel]{} // frees the ring
		}
	}
}

func (o *Outbox) shift() parcel {
	p := o.numbered[0]
	o.numbered[0] = parcel{} // allow the packet to be garbage collected
	o.numbered = o.numbered[1:]
	o.first++
	if o.sent > 0 {
		o.sent--
		o.sentBytes -= p.size
	}
	return p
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
	if p.Run != i.run {
		// Runs come from the sender's clock, which may have been set back. The Log drops duplicates and fills gaps.
		*i = Inbox{run: p.Run, last: p.Number - 1}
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
