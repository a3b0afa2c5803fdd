package budget

import (
	"encoding/binary"

	"maille/relay/leaky"
)

// Limits for one SCTP association (RFC 9260). The SCTP library limits the bytes queued for the reader, but stores each
// chunk as an entry in a sorted queue. A 100 kB message split into one-byte chunks therefore costs seconds of CPU time.
const (
	// sctpRate is an association's processing budget per second, and also its burst size. Each packet and each chunk
	// costs one unit, about 3 µs, so the budget is 6% of a core. The fastest client that respects the data channel rate
	// limits needs a quarter of it, including acknowledgements.
	sctpRate = 20_000
	// A chunk costs one extra unit for every entriesPerCost chunks that are already queued. The value was measured.
	entriesPerCost = 300
	// maxEntries limits the chunks queued for reassembly or for the reader. The library's byte limit already covers
	// full-size chunks, so each chunk is weighted by how much smaller it is than fullChunk. The limit allows for
	// several seconds of the smallest messages at the permitted rate.
	maxEntries = 4096
	// fullChunk is the size in bytes from which a chunk counts as full-size. It is smaller than the chunks into which
	// SCTP stacks split a large message.
	fullChunk = 1024
	// maxStrikes is the number of packets that may be dropped for exceeding these limits before the client is
	// disconnected. Drops slow a well-behaved association down, so strikes expire at strikeDecayRate per second.
	maxStrikes, strikeDecayRate = 2000, 100
	// Chunks that contain lists cost one extra unit per this many entries: skipped streams in FORWARD TSN, and TSNs
	// acknowledged out of order in SACK.
	skipsPerCost, ackedPerCost = 1, 64
	// maxAhead limits how far a TSN may be ahead of the cumulative acknowledgement. It is more than the library
	// accepts, and small enough for serial number comparison to work.
	maxAhead = 1 << 16
)

// Verdict is the action to take for a packet.
type Verdict uint8

// Values of Verdict.
const (
	Pass Verdict = iota
	Drop
	End // close the connection: the client keeps exceeding the limits
)

// SCTP monitors an association. It sits between the transport and the SCTP library, and observes the client's packets,
// the node's acknowledgements and the messages that have been read. It is not safe for concurrent use. Times are in
// nanoseconds.
type SCTP struct {
	// Window is the size of the library's receive buffer, in bytes.
	Window int

	work, strikes leaky.Bucket
	// shortfall is an upper bound on the total number of bytes by which the queued chunks fall short of fullChunk.
	shortfall int

	hasAck     bool   // an acknowledgement has been seen
	acked      uint32 // the library's cumulative TSN acknowledgement
	highest    uint32 // highest TSN received
	hasTSN     bool   // highest is valid
	reset      bool   // the library has a pending stream reset request
	resetSeq   uint32 // sequence number of the pending request
	resetUntil uint32 // TSN that the pending request is waiting for
}

// In returns the verdict for a packet from the client.
func (s *SCTP) In(b []byte, now int64) Verdict {
	w, ok := s.weigh(b)
	w.cost += w.chunks * (s.shortfall / fullChunk / entriesPerCost)
	if ok && s.shortfall+w.shortfall <= maxEntries*fullChunk && s.work.Take(float64(w.cost), now, sctpRate, sctpRate) {
		s.take(&w)
		return Pass
	}
	return s.strike(now)
}

func (s *SCTP) strike(now int64) Verdict {
	if s.strikes.Take(1, now, strikeDecayRate, maxStrikes) {
		return Drop
	}
	return End
}

// Read records that a message of n bytes has been read, which frees at least one queue entry.
func (s *SCTP) Read(n int) { s.shortfall = max(0, s.shortfall-max(0, fullChunk-n)) }

// Idle reports whether calls to Out can be skipped, because nothing is known to be queued.
func (s *SCTP) Idle() bool {
	return !s.reset && (!s.hasTSN || s.hasAck && s.shortfall == 0 && int32(s.highest-s.acked) < maxAhead/4)
}

// Chunk types (RFC 9260 section 3.2, RFC 3758, RFC 6525, RFC 8260).
const (
	chunkData     = 0
	chunkSack     = 3
	chunkIData    = 64
	chunkReconfig = 130
	chunkForward  = 192
	chunkIForward = 194
)

const (
	sctpHeader  = 12
	chunkHeader = 4
	dataHeader  = 16 // DATA header, including the chunk header
	iDataHeader = 20
	sackHeader  = 16
	// paramOutgoingReset is the Outgoing SSN Reset Request parameter (RFC 6525 section 4.1).
	paramOutgoingReset = 13
	resetHeader        = 16
)

// weight holds the cost of a packet and the state changes that accepting it would cause.
type weight struct {
	cost, shortfall int
	chunks          int // number of DATA and I-DATA chunks
	highest         uint32
	hasTSN          bool
	reset           bool
	seq, until      uint32
}

// weigh computes the weight of a packet. ok is false if the packet is malformed or contains a chunk that is not
// allowed.
func (s *SCTP) weigh(b []byte) (w weight, ok bool) {
	if len(b) < sctpHeader {
		return w, false
	}
	w = weight{cost: 1, highest: s.highest, hasTSN: s.hasTSN}
	for b = b[sctpHeader:]; len(b) > 0; {
		if len(b) < chunkHeader {
			return w, false
		}
		n := int(binary.BigEndian.Uint16(b[2:]))
		if n < chunkHeader || n > len(b) {
			return w, false
		}
		w.cost++
		c := b[:n]
		switch c[0] {
		case chunkData:
			ok = s.data(c, dataHeader, &w)
		case chunkIData:
			ok = s.data(c, iDataHeader, &w)
		case chunkSack:
			ok = w.sack(c)
		case chunkForward, chunkIForward:
			w.cost += n / 4 / skipsPerCost
			ok = true
		case chunkReconfig:
			ok = s.reconfig(c, &w)
		default:
			ok = true
		}
		if !ok {
			return w, false
		}
		b = b[min((n+3)&^3, len(b)):]
	}
	return w, true
}

// data adds a DATA or I-DATA chunk to w. An empty chunk is rejected: it is a protocol error (RFC 9260 section 3.3.1)
// and would use no space in the receive window.
func (s *SCTP) data(c []byte, header int, w *weight) bool {
	if len(c) <= header {
		return false
	}
	tsn := binary.BigEndian.Uint32(c[4:])
	switch {
	case s.hasAck && int32(tsn-s.acked) > maxAhead, !s.hasAck && w.hasTSN && int32(tsn-w.highest) > maxAhead:
		return false
	case !w.hasTSN || after(tsn, w.highest):
		w.highest, w.hasTSN = tsn, true
	}
	w.chunks++
	w.shortfall += max(0, fullChunk-(len(c)-header))
	return true
}

// sack charges for the TSNs covered by a SACK's gap blocks, because the library visits each of them.
func (w *weight) sack(c []byte) bool {
	if len(c) < sackHeader {
		return false
	}
	gaps := int(binary.BigEndian.Uint16(c[12:]))
	if len(c) < sackHeader+4*gaps {
		return false
	}
	covered := 0
	for i := range gaps {
		g := c[sackHeader+4*i:]
		covered += max(0, int(binary.BigEndian.Uint16(g[2:]))-int(binary.BigEndian.Uint16(g))) + 1
	}
	w.cost += covered / ackedPerCost
	return true
}

// reconfig allows only one stream reset request at a time to wait for outstanding data (RFC 6525 section 5.1.1). The
// library would keep a thousand, and respond to all of them for every incoming chunk.
func (s *SCTP) reconfig(c []byte, w *weight) bool {
	for p := c[chunkHeader:]; len(p) >= 4; {
		n := int(binary.BigEndian.Uint16(p[2:]))
		if n < 4 || n > len(p) {
			return false
		}
		w.cost += n / 4
		if binary.BigEndian.Uint16(p) == paramOutgoingReset {
			if n < resetHeader {
				return false
			}
			seq, until := binary.BigEndian.Uint32(p[4:]), binary.BigEndian.Uint32(p[12:])
			waits := !s.hasAck || after(until, s.acked)
			free := !s.reset || s.hasAck && !after(s.resetUntil, s.acked)
			switch {
			case waits && !free && seq != s.resetSeq, waits && w.reset:
				return false
			case waits:
				w.reset, w.seq, w.until = true, seq, until
			}
		}
		p = p[min((n+3)&^3, len(p)):]
	}
	return true
}

func (s *SCTP) take(w *weight) {
	s.shortfall += w.shortfall
	s.highest, s.hasTSN = w.highest, w.hasTSN
	if w.reset {
		s.reset, s.resetSeq, s.resetUntil = true, w.seq, w.until
	}
}

// Out inspects a packet sent by the node. A SACK reveals how many bytes are queued, which bounds the number of entries
// because each holds at least one byte. It also shows how far the library has processed the packets that In let
// through.
func (s *SCTP) Out(b []byte) {
	if len(b) < sctpHeader+sackHeader || b[sctpHeader] != chunkSack {
		return
	}
	c := b[sctpHeader:]
	acked, free := binary.BigEndian.Uint32(c[4:]), int(binary.BigEndian.Uint32(c[8:]))
	if s.hasAck && after(s.acked, acked) {
		return // stale acknowledgement
	}
	inFlight := int32(s.highest - acked)
	if !s.hasTSN || inFlight < 0 || inFlight > maxAhead {
		// The first TSN seen did not belong to this association.
		s.highest, inFlight = acked, 0
	}
	s.acked, s.hasAck, s.hasTSN = acked, true, true
	if s.reset && !after(s.resetUntil, acked) {
		s.reset = false
	}
	if free <= 0 || free > s.Window {
		return
	}
	s.shortfall = min(s.shortfall, (s.Window-free+int(inFlight))*fullChunk)
}

// after compares serial numbers (RFC 1982).
func after(a, b uint32) bool { return int32(a-b) > 0 }
