package fec

import (
	"time"

	"maille/relay"
	"maille/relay/wire"
)

const (
	// windowTime is how long a source stays in the window. An older one is being retransmitted, and would only use up
	// parity that newer losses need.
	windowTime = int64(200 * time.Millisecond)
	// Parity waits until the link has been quiet for parityDelay, so that it covers a whole video frame and does not
	// share a burst of loss with it. A busy link is never quiet, and sends parity once it has urgentCredit bytes.
	parityDelay  = int64(8 * time.Millisecond)
	urgentCredit = 2 * wire.MaxDatagram
	// The last sources before a pause get parity after tailDelay even without credit, because no later packet reveals
	// their loss. The delay exceeds the frame interval at 15 fps.
	tailDelay = int64(75 * time.Millisecond)
	// creditLimit and debtLimit, in bytes, limit how far parity can lag behind or run ahead of its share.
	creditLimit, debtLimit = 3 * wire.MaxDatagram, 2 * wire.MaxDatagram
	// burstLimit is the maximum number of parity datagrams after the last source.
	burstLimit = 3
	// firstIndex is close to the wraparound so that even short tests cross it.
	firstIndex = 1<<16 - 20
)

// Encoder produces and schedules parity. It takes 160 kB, and is not safe for concurrent use.
type Encoder struct {
	sources [windowSize]symbol
	sentAt  [windowSize]int64
	sum     symbol
	next    uint16 // index of the next source
	row     uint8

	credit    float64 // bytes
	allowed   int     // parity datagrams that may follow; each source allows one
	uncovered bool    // no parity has followed the last source
	lastAt    int64   // when the last source or parity was sent
}

// NewEncoder returns an encoder without credit.
func NewEncoder() *Encoder { return &Encoder{next: firstIndex} }

// Add copies a source of at most MaxSource bytes into the window, and returns its index.
func (e *Encoder) Add(source []byte, now int64) (index uint16) {
	index = e.next
	e.next++
	e.sources[index%windowSize].setSource(source)
	e.sentAt[index%windowSize] = now
	e.allowed, e.uncovered, e.lastAt = min(e.allowed+1, burstLimit), true, now
	return index
}

// Credit allows that many more bytes of parity.
func (e *Encoder) Credit(bytes float64) { e.credit = min(e.credit+bytes, creditLimit) }

// Due returns when to call Parity, or relay.Never.
func (e *Encoder) Due() int64 {
	switch {
	case e.allowed == 0:
	case e.credit >= urgentCredit:
		return e.lastAt
	case e.credit > 0:
		return e.lastAt + parityDelay
	case e.uncovered && e.credit > -debtLimit:
		return e.lastAt + tailDelay
	}
	return relay.Never
}

// Parity returns a parity datagram of at most limit bytes, whose Data is valid until the next call. It returns false if
// the last source is too old or too large.
func (e *Encoder) Parity(limit int, now int64) (wire.Parity, bool) {
	e.row++
	p := wire.Parity{Last: e.next - 1, Row: e.row}
	e.sum.resize(0)
	for index := p.Last; p.Count < windowSize; index-- {
		s := &e.sources[index%windowSize]
		if s.size == 0 || wire.ParityHeader+s.size > limit || now-e.sentAt[index%windowSize] > windowTime {
			break
		}
		e.sum.add(coefficient(p.Row, index), s)
		p.Count++
	}
	if p.Count == 0 {
		e.allowed = 0
		return p, false
	}
	p.Data = e.sum.b[:e.sum.size]
	e.credit -= float64(p.Size())
	e.allowed, e.uncovered, e.lastAt = max(e.allowed-1, 0), false, now
	return p, true
}
