// Package twcc reads and writes transport-wide congestion control feedback
// (draft-holmer-rmcat-transport-wide-cc-extensions-01), which reports the arrival times of a connection's packets. It
// also records which packets were sent, so that false reports are ignored and each packet is counted only once.
package twcc

import "encoding/binary"

// Malformed is the error for invalid feedback.
type Malformed string

func (m Malformed) Error() string { return string(m) }

// Errors returned by Reset.
const (
	ErrShort = Malformed("twcc: feedback is truncated")
	ErrLong  = Malformed("twcc: feedback covers more packets than the send history holds")
)

const (
	headBytes  = 8 // from the base sequence number to the feedback packet count
	chunkBytes = 2

	deltaUnit     = 250 * 1000 // nanoseconds
	referenceUnit = 64 * 1e6   // nanoseconds

	statusSmall = 1 // received, with a one-byte delta; status 0 means not received
	statusLarge = 2 // received, with a signed two-byte delta
)

// Reader reads one feedback message, packet by packet:
//
//	for r.Next() { use r.Seq, r.Received, r.At }
type Reader struct {
	// Seq is the packet's transport-wide sequence number.
	Seq uint16
	// Received is true if the packet arrived. At is then its arrival time in nanoseconds on the receiver's clock, so
	// only differences between values are meaningful.
	Received bool
	At       int64
	// Count is the 8-bit sequence number of the feedback message. A gap means that messages were lost.
	Count uint8

	chunks, deltas []byte
	left           int // packets that Next has not returned yet
	chunk          uint16
	inChunk        int // packets left in chunk
	reference      referenceUnwrapper
}

// referenceUnwrapper extends the 24-bit reference time to 64 bits, accounting for wraparound.
type referenceUnwrapper struct {
	started bool
	last    int64
}

func (e *referenceUnwrapper) next(reference uint32) int64 {
	if !e.started {
		e.started, e.last = true, int64(reference)
		return e.last
	}
	ahead := int32(reference<<8-uint32(e.last)<<8) >> 8
	e.last += int64(ahead)
	return e.last
}

// Reset starts reading a new message. b is the part of the RTCP packet after the two SSRCs. It must not be modified
// until the last call to Next.
func (r *Reader) Reset(b []byte) error {
	r.left, r.inChunk = 0, 0
	if len(b) < headBytes {
		return ErrShort
	}
	count := int(binary.BigEndian.Uint16(b[2:]))
	if count > Remembered {
		return ErrLong
	}
	reference := uint32(b[4])<<16 | uint32(b[5])<<8 | uint32(b[6])
	body := b[headBytes:]
	at, deltas := 0, 0
	for covered := 0; covered < count; at += chunkBytes {
		if len(body) < at+chunkBytes {
			return ErrShort
		}
		n, bytes := measureChunk(binary.BigEndian.Uint16(body[at:]), count-covered)
		covered, deltas = covered+n, deltas+bytes
	}
	if len(body) < at+deltas {
		return ErrShort
	}
	r.chunks, r.deltas, r.left = body[:at], body[at:at+deltas], count
	r.Seq = binary.BigEndian.Uint16(b) - 1
	r.Count = b[7]
	r.At = r.reference.next(reference) * referenceUnit
	return nil
}

// measureChunk returns the number of packets that a chunk reports, up to limit, and the total size of their deltas in
// bytes.
func measureChunk(chunk uint16, limit int) (packets, bytes int) {
	if chunk>>15 == 0 {
		n := min(int(chunk&0x1fff), limit)
		if n == 0 {
			return limit, 0 // an empty chunk ends the message
		}
		return n, n * size(uint8(chunk>>13&3))
	}
	n := min(capacity(chunk), limit)
	for i := range n {
		bytes += size(symbol(chunk, i))
	}
	return n, bytes
}

// capacity returns the number of symbols in a status vector chunk.
func capacity(chunk uint16) int {
	if chunk>>14&1 == 0 {
		return 14
	}
	return 7
}

func symbol(chunk uint16, i int) uint8 {
	if chunk>>14&1 == 0 {
		return uint8(chunk >> (13 - i) & 1)
	}
	return uint8(chunk >> (12 - 2*i) & 3)
}

func size(status uint8) int {
	switch status {
	case statusSmall:
		return 1
	case statusLarge:
		return 2
	}
	return 0
}

// Next reads the next packet. It returns false after the last one.
func (r *Reader) Next() bool {
	if r.left == 0 {
		return false
	}
	if r.inChunk == 0 {
		r.chunk = binary.BigEndian.Uint16(r.chunks)
		r.chunks = r.chunks[chunkBytes:]
		r.inChunk = capacity(r.chunk)
		if r.chunk>>15 == 0 {
			r.inChunk = int(r.chunk & 0x1fff)
		}
		if r.inChunk == 0 {
			r.left = 0
			return false
		}
	}
	status := uint8(r.chunk >> 13 & 3)
	if r.chunk>>15 != 0 {
		status = symbol(r.chunk, capacity(r.chunk)-r.inChunk)
	}
	r.inChunk--
	r.left--
	r.Seq++
	r.Received = false
	switch status {
	case statusSmall:
		r.At += int64(r.deltas[0]) * deltaUnit
		r.deltas, r.Received = r.deltas[1:], true
	case statusLarge:
		r.At += int64(int16(binary.BigEndian.Uint16(r.deltas))) * deltaUnit
		r.deltas, r.Received = r.deltas[2:], true
	}
	return true
}
