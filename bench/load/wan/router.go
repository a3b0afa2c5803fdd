package wan

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"maille/bench/load/netpath"
)

// Traffic counts the packets in one direction between two regions. Bytes includes the IP headers.
type Traffic struct {
	Packets, Bytes uint64 // sent, whether or not they arrived
	Lost           uint64 // dropped by the path's loss model
	Queue          uint64 // dropped because the queue was full
	TooBig         uint64 // dropped because they exceeded the MTU
	Cut            uint64 // dropped because the path was cut or blocked
}

// direction is the state of the one-way path from one region to another.
type direction struct {
	pipe    *netpath.Pipe
	flow    netpath.Flow
	dropped Filter
	traffic Traffic
}

// packet is an IP packet in flight.
type packet struct {
	at   int64 // arrival time, in nanoseconds since the network started
	seq  uint64
	to   int // destination region
	data []byte
}

// router delays or drops the packets between regions. It does not read the clock; callers pass in the time.
type router struct {
	mu         sync.Mutex    // guards directions
	directions [][]direction // indexed by source region, then destination region

	resolution atomic.Int64 // nanoseconds; see Network.SetResolution

	inFlight queue // this and the following fields are owned by the loop
	seq      uint64
	free     [][]byte
}

func newRouter(regions int, seed uint64) *router {
	r := &router{directions: make([][]direction, regions)}
	for i := range regions {
		r.directions[i] = make([]direction, regions)
		for j := range regions {
			r.directions[i][j] = direction{pipe: netpath.NewPipe(netpath.Path{}), flow: netpath.NewFlow(seed, uint64(i*regions+j))}
		}
	}
	return r
}

// regionOf returns the region that contains a packet's destination address (RFC 791 section 3.1, RFC 8200 section 3),
// or false if there is none.
func (r *router) regionOf(b []byte) (int, bool) {
	const headerSize4, headerSize6 = 20, 40
	region := -1
	switch {
	case len(b) >= headerSize4 && b[0]>>4 == 4 && bytes.HasPrefix(b[16:], network):
		region = int(b[18]) - 1
	case len(b) >= headerSize6 && b[0]>>4 == 6 && bytes.HasPrefix(b[24:], network6):
		region = int(binary.BigEndian.Uint16(b[28:])) - 1
	}
	return region, region >= 0 && region < len(r.directions)
}

// route schedules or drops a packet. from is the index of the sending region, and now is the send time. route does not
// retain b.
func (r *router) route(now int64, from int, b []byte) {
	to, ok := r.regionOf(b)
	if !ok || to == from {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	d := &r.directions[from][to]
	d.traffic.Packets++
	d.traffic.Bytes += uint64(len(b))
	if d.dropped.matches(b) {
		d.traffic.Cut++
		return
	}
	copies := 1
	if d.flow.Twice(d.pipe) {
		copies = 2
	}
	for range copies {
		at, fate := d.flow.Carry(d.pipe, now, len(b))
		switch fate {
		case netpath.Lost:
			d.traffic.Lost++
		case netpath.Overflow:
			d.traffic.Queue++
		case netpath.TooBig:
			d.traffic.TooBig++
		case netpath.Arrives:
			r.seq++
			r.inFlight.add(packet{at: at, seq: r.seq, to: to, data: append(r.buffer(), b...)})
		}
	}
}

// path returns the path between two regions.
func (r *router) path(from, to int) netpath.Path {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.directions[from][to].pipe.Path
}

func (r *router) buffer() []byte {
	if n := len(r.free); n > 0 {
		b := r.free[n-1]
		r.free = r.free[:n-1]
		return b
	}
	return make([]byte, 0, netpath.DefaultMTU)
}

// deliver calls write for each packet that is due by now. It returns the arrival time of the next packet, or -1 if none
// is in flight.
func (r *router) deliver(now int64, write func(packet)) int64 {
	for len(r.inFlight) > 0 {
		if r.inFlight[0].at > now {
			return r.inFlight[0].at
		}
		p := r.inFlight.takeFirst()
		write(p)
		r.free = append(r.free, p.data[:0])
	}
	return -1
}

// queue is a min-heap of packets, ordered by arrival time.
type queue []packet

func (p *packet) before(o *packet) bool { return p.at < o.at || p.at == o.at && p.seq < o.seq }

// add does not use container/heap, which would allocate for each packet.
func (q *queue) add(p packet) {
	*q = append(*q, p)
	h, i := *q, len(*q)-1
	for ; i > 0 && p.before(&h[(i-1)/2]); i = (i - 1) / 2 {
		h[i] = h[(i-1)/2]
	}
	h[i] = p
}

func (q *queue) takeFirst() packet {
	h, n := *q, len(*q)-1
	first, last, i := h[0], h[n], 0
	for child := 1; child < n; i, child = child, 2*child+1 {
		if child+1 < n && h[child+1].before(&h[child]) {
			child++
		}
		if !h[child].before(&last) {
			break
		}
		h[i] = h[child]
	}
	h[i], h[n] = last, packet{}
	*q = h[:n]
	return first
}

// network is the first two bytes of every address, taken from the benchmarking range 198.18.0.0/15 (RFC 2544 section
// C.2.2). The third byte is the region number, starting at 1.
var network = binary.BigEndian.AppendUint16(nil, 198<<8|18)

// network6 is the first four bytes of every IPv6 address: the documentation range 2001:db8::/32 (RFC 3849). The next
// two bytes are the region number.
var network6 = binary.BigEndian.AppendUint32(nil, 0x2001_0db8)
