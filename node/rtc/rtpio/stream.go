package rtpio

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"maille/node/limits/rejection"
	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/packet"
)

const (
	// Limits on the packets buffered until a Taker is assigned, per stream and per connection. They cover one second of
	// every track that a client may send before announcing it.
	maxWaitingStream = 512
	maxWaiting       = 4096
	// endedTimeout is how long a stream without a Taker must be silent before a new stream may replace it. It also
	// limits how fast a client can cycle through SSRCs.
	endedTimeout = int64(10 * time.Second)
)

// Stream is the RTP stream that a client sends under one SSRC.
type Stream struct {
	SSRC uint32

	taker   atomic.Pointer[Taker]
	changes atomic.Uint32 // number of calls to Reassign
	crypto  srtp.Incoming
	waiting []*relay.Packet
	sizes   []int
	arrived int64 // time of the latest packet
	reception
}

// SetClockRate sets the stream's RTP clock rate in Hz. It is called from Handler.Assign.
func (s *Stream) SetClockRate(hz uint32) { s.rate = int64(hz) }

// ClockRate returns the rate set by SetClockRate. Only the stream's Taker may call it.
func (s *Stream) ClockRate() uint32 { return uint32(s.rate) }

// Reassign clears the stream's Taker, so that Handler.Assign is called again. It may be called from any goroutine.
func (s *Stream) Reassign() {
	s.changes.Add(1)
	s.taker.Store(nil)
}

func (s *Stream) drop() {
	for _, p := range s.waiting {
		p.Release()
	}
	s.waiting, s.sizes = nil, nil
}

// handleRTP decrypts and delivers one RTP packet. The caller must hold mu.
func (c *Client) handleRTP(p *relay.Packet, b []byte) error {
	head, err := packet.HeaderLen(b)
	if err != nil {
		p.Release()
		return err
	}
	ssrc := binary.BigEndian.Uint32(b[8:])
	s, known := c.streams[ssrc], true
	if s == nil {
		s, known = &Stream{SSRC: ssrc}, false
	}
	opened, err := c.opener.RTP(p.Buffer()[:0], b, head, &s.crypto)
	if err != nil || len(opened) > relay.BufferSize {
		p.Release()
		return err
	}
	if !known {
		if len(c.streams) == c.maxStreams && !c.evictEnded(p.Arrived) {
			p.Release()
			c.handler.Flooded(len(c.streams)+1, c.maxStreams)
			return nil
		}
		c.streams[ssrc] = s
	}
	silence := int64(Never)
	if known {
		silence = p.Arrived - s.arrived
	}
	s.arrived = p.Arrived
	c.recordArrival(opened[:head], silence, p.Arrived)
	if !c.reportPending {
		c.reportPending = true
		c.job.RunAt(c.lastReport + reportInterval)
	}
	s.record(binary.BigEndian.Uint16(opened[2:]), binary.BigEndian.Uint32(opened[4:]), p.Arrived)
	c.deliver(s, p, len(opened))
	return nil
}

// evictEnded removes the stream that ended first, and reports whether there was one. Streams are kept until their slot
// is needed, because they hold the SRTP rollover counter and replay window. The caller must hold mu.
func (c *Client) evictEnded(now int64) bool {
	var oldest *Stream
	for _, s := range c.streams {
		if s.taker.Load() == nil && (oldest == nil || s.arrived < oldest.arrived) {
			oldest = s
		}
	}
	if oldest == nil || now-oldest.arrived < endedTimeout {
		return false
	}
	c.waiting -= len(oldest.waiting)
	oldest.drop()
	delete(c.streams, oldest.SSRC)
	return true
}

// deliver passes a packet to the stream's Taker. The caller must hold mu.
func (c *Client) deliver(s *Stream, p *relay.Packet, n int) {
	if t := s.taker.Load(); t != nil {
		(*t).Take(p, n)
		return
	}
	changes := s.changes.Load()
	t := c.handler.Assign(s, p, n)
	if t == nil {
		if c.waiting == maxWaiting || len(s.waiting) == maxWaitingStream {
			p.Release()
			c.handler.Refused(rejection.Stream)
			return
		}
		s.waiting, s.sizes = append(s.waiting, p), append(s.sizes, n)
		c.waiting++
		return
	}
	if s.taker.Store(&t); s.changes.Load() != changes {
		s.taker.Store(nil) // Reassign was called in the meantime
	}
	c.waiting -= len(s.waiting)
	waiting, sizes := s.waiting, s.sizes
	s.waiting, s.sizes = nil, nil // after a panic, Close must not release packets that t has taken
	for i, early := range waiting {
		t.Take(early, sizes[i])
	}
	t.Take(p, n)
}
