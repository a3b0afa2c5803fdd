package wire

import (
	"encoding/binary"

	"maille/relay"
)

// Tail identifies the last packet of a video frame that has been sent.
type Tail struct {
	Handle   uint16
	Encoding uint8
	Seq      uint16
}

const tailSize = 5

// MaxTails is the maximum number of tails in one datagram. A link with more frames within 20 ms is busy enough for
// parity to recover its losses.
const MaxTails = 16

// AppendTails encodes a tail loss probe with at most MaxTails tails:
//
//	type u8, then per tail: handle u16, encoding u8, seq u16
func AppendTails(b []byte, tails []Tail) []byte {
	b = append(b, byte(TypeTails))
	for _, t := range tails {
		b = append(binary.BigEndian.AppendUint16(b, t.Handle), t.Encoding)
		b = binary.BigEndian.AppendUint16(b, t.Seq)
	}
	return b
}

// ParseTails decodes a tail loss probe and appends the tails to dst[:0].
func ParseTails(b []byte, dst []Tail) ([]Tail, error) {
	if len(b)%tailSize != 1 {
		return nil, ErrShort
	}
	if len(b) > 1+MaxTails*tailSize {
		return nil, ErrInvalid
	}
	for b, dst = b[1:], dst[:0]; len(b) > 0; b = b[tailSize:] {
		if b[2] >= relay.MaxSpatial {
			return nil, ErrInvalid
		}
		dst = append(dst, Tail{Handle: binary.BigEndian.Uint16(b), Encoding: b[2], Seq: binary.BigEndian.Uint16(b[3:])})
	}
	return dst, nil
}
