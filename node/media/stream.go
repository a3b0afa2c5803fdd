package media

import (
	"encoding/binary"
	"sync/atomic"

	"maille/node/guard"
	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/packet"
)

const (
	// maxWaiting bounds the packets that wait for somebody to take them, of a stream and of a
	// connection: a second of every track that a client may send before it announces them.
	maxWaitingStream = 512
	maxWaiting       = 4096
)

// Stream is what a client sends under one SSRC.
type Stream struct {
	SSRC uint32

	taker   atomic.Pointer[Taker]
	changes atomic.Uint32 // counts Reassign
	crypto  srtp.Incoming
	waiting []*relay.Packet
	sizes   []int
	reception
}

// SetClockRate tells the rate of the stream's RTP clock in Hz. Handler.Assign calls it.
func (s *Stream) SetClockRate(hz uint32) { s.rate = int64(hz) }

// ClockRate returns what SetClockRate has set. Only the stream's Taker may call it.
func (s *Stream) ClockRate() uint32 { return uint32(s.rate) }

// Reassign has the handler asked again who takes the stream. Any goroutine may call it.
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

// media takes one RTP packet; the caller holds mu.
func (c *Client) media(p *relay.Packet, b []byte) error {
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
		if len(c.streams) == c.most {
			p.Release()
			c.handler.Flooded(len(c.streams)+1, c.most)
			return nil
		}
		c.streams[ssrc] = s
	}
	if c.arrived(opened, head, p.Arrived); !c.fresh {
		c.fresh = true
		c.job.RunAt(c.reported + reportEvery)
	}
	s.note(binary.BigEndian.Uint16(opened[2:]), binary.BigEndian.Uint32(opened[4:]), p.Arrived)
	c.hand(s, p, len(opened))
	return nil
}

// hand gives a packet to whoever takes the stream; the caller holds mu.
func (c *Client) hand(s *Stream, p *relay.Packet, n int) {
	if t := s.taker.Load(); t != nil {
		(*t).Take(p, n)
		return
	}
	changes := s.changes.Load()
	t := c.handler.Assign(s, p, n)
	if t == nil {
		if c.waiting == maxWaiting || len(s.waiting) == maxWaitingStream {
			p.Release()
			c.handler.Refused(guard.Stream)
			return
		}
		s.waiting, s.sizes = append(s.waiting, p), append(s.sizes, n)
		c.waiting++
		return
	}
	if s.taker.Store(&t); s.changes.Load() != changes {
		s.taker.Store(nil) // Reassign came in between
	}
	c.waiting -= len(s.waiting)
	for i, early := range s.waiting {
		t.Take(early, s.sizes[i])
	}
	s.waiting, s.sizes = nil, nil
	t.Take(p, n)
}
